package remote

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"sync"

	"datapunk/ingest/files"
	"datapunk/ingest/format"
	"datapunk/internal/pgerr"
)

// Requests double in size while reads are sequential. All files of a Store share one cache.
const minExtent, maxExtent, cacheBytes = 256 << 10, 8 << 20, 32 << 20

// object is a version of a resource that is read by range requests.
type object struct {
	*resource
	size    int64
	version string
}

func rangeHeader(at, n int64) http.Header {
	return http.Header{"Range": {fmt.Sprintf("bytes=%d-%d", at, at+n-1)}}
}

// contentRange returns the offset of a partial response and the size of the whole, or -1 for both.
func contentRange(response *http.Response) (at, size int64) {
	_, err := fmt.Sscanf(response.Header.Get("Content-Range"), "bytes %d-%d/%d", &at, new(int64), &size)
	if err != nil || response.StatusCode != http.StatusPartialContent {
		return -1, -1
	}
	return at, size
}

func versionOf(response *http.Response) string {
	if etag := response.Header.Get("ETag"); etag != "" {
		return etag
	}
	return response.Header.Get("Last-Modified")
}

// open requests the first bytes, unless the file has a known version. It downloads the whole file if the server has no ranges, or does
// not identify versions.
func (r *resource) open(known files.Version) (f *format.File, version files.Version, err error) {
	if known.ETag == "" && known.Modified != 0 && r.headVersion() == known {
		return nil, known, nil
	}
	unchanged := false
	handle := func(response *http.Response) (err error) {
		switch at, size := contentRange(response); {
		case response.StatusCode == http.StatusNotModified:
			unchanged = true
		case response.StatusCode == http.StatusOK || response.StatusCode == http.StatusNoContent:
			f, err = r.store.Spooler.Spool(r.name, response.Body, r.store.Interrupt)
		case at == 0 && size > 0 && versionOf(response) != "":
			o := &object{r, size, versionOf(response)}
			f = &format.File{ReaderAt: o, Closer: o, Name: r.name, Size: size, Spooler: r.store.Spooler}
			_, err = o.receive(response, 0, minExtent)
		}
		if f != nil {
			f.ETag, version = response.Header.Get("ETag"), r.reliableVersion(response, f.Size)
			f.Modified, _ = http.ParseTime(response.Header.Get("Last-Modified"))
		}
		return err
	}
	for _, header := range []http.Header{rangeHeader(0, minExtent), {}} {
		if known.ETag != "" {
			header.Set("If-None-Match", known.ETag)
		}
		if err := r.do(request{method: http.MethodGet, header: header, handle: handle}); err != nil {
			return nil, files.Version{}, err
		} else if unchanged {
			return nil, known, nil
		} else if f != nil {
			return f, version, nil
		}
	}
	return nil, files.Version{}, r.errorf(pgerr.IoError, "the server did not send it")
}

// receive reads and caches up to n bytes of a response to a range request.
func (o *object) receive(response *http.Response, at, n int64) ([]byte, error) {
	if from, size := contentRange(response); from != at || size != o.size || versionOf(response) != o.version {
		return nil, o.errorf(pgerr.ObjectNotInPrerequisiteState, "it has changed while it was read")
	}
	data := make([]byte, min(n, o.size-at))
	got, err := io.ReadFull(response.Body, data)
	if got == 0 { // otherwise the next request resumes
		return nil, err
	}
	o.store.cache.add(extent{o, at, data[:got]})
	return data[:got], nil
}

func (o *object) ReadAt(p []byte, at int64) (n int, err error) {
	for n < len(p) && err == nil {
		if at < 0 || at >= o.size {
			return n, io.EOF
		}
		data, previous := o.store.cache.find(o, at)
		if size := int64(min(max(len(p)-n, 2*previous, minExtent), maxExtent)); data == nil {
			err = o.do(request{method: http.MethodGet, header: rangeHeader(at, min(size, o.size-at)), handle: func(r *http.Response) (err error) {
				data, err = o.receive(r, at, size)
				return err
			}})
		}
		copied := copy(p[n:], data)
		n, at = n+copied, at+int64(copied)
	}
	return n, err
}

func (o *object) Close() error {
	c := &o.store.cache
	c.mu.Lock()
	defer c.mu.Unlock()
	c.extents = slices.DeleteFunc(c.extents, func(e extent) bool { return e.of == o })
	return nil
}

type extent struct {
	of   *object
	at   int64
	data []byte
}

type cache struct {
	mu      sync.Mutex
	extents []extent // oldest first
}

// find returns the cached bytes from an offset on, or else the length of the extent that ends there.
func (c *cache) find(o *object, at int64) (data []byte, previous int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, e := range c.extents {
		switch offset := at - e.at; {
		case e.of != o || offset < 0:
		case offset < int64(len(e.data)):
			return e.data[offset:], 0
		case offset == int64(len(e.data)):
			previous = len(e.data)
		}
	}
	return nil, previous
}

func (c *cache) add(e extent) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.extents = append(c.extents, e)
	for i, size := len(c.extents)-1, 0; i >= 0; i-- {
		if size += cap(c.extents[i].data); size > cacheBytes {
			c.extents = slices.Delete(c.extents, 0, i+1)
			return
		}
	}
}
