package web

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"mime"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"datapunk/ext"
	"datapunk/internal/platform"
)

// siteSlots are for an open file and the buffer that copies it.
const siteSlots = 1

// maxSummedBytes is the largest file that each request reads for its ETag, which costs about as much as a TLS handshake.
const maxSummedBytes = 4 << 20

// serveSite answers the requests to the public listener that match no route. It opens the directory each time, so that a deployment can
// replace it, or a symbolic link to it.
func (s *Server) serveSite(w http.ResponseWriter, r *http.Request, g ext.Gate) error {
	root, err := os.OpenRoot(s.Site())
	if err != nil {
		http.NotFound(w, r)
		return nil
	}
	defer root.Close()
	if r.Method != http.MethodGet && r.Method != http.MethodHead {
		http.NotFound(w, r)
		return nil
	}
	if err := g.(*gate).holdMore(siteSlots); err != nil {
		return err
	}
	g.Extend(0)
	h, name := w.Header(), r.URL.Path[1:]
	h.Set("Cache-Control", "no-cache")
	h.Set("Vary", "Accept, Accept-Encoding")
	switch index := path.Join(name, "index.html"); {
	case hidden(name):
		http.NotFound(w, r)
	case sendFile(w, r, root, name):
	case name != "" && !strings.HasSuffix(name, "/") && isFile(root, index): // relative links need the slash
		to := *r.URL
		to.Path, to.RawPath = path.Clean(to.Path)+"/", ""
		http.Redirect(w, r, to.RequestURI(), http.StatusFound)
	case sendFile(w, r, root, index), sendFile(w, r, root, name+".html"):
	case !strings.Contains(r.Header.Get("Accept"), "text/html"): // a missing script must not get a page
		http.NotFound(w, r)
	case sendNotFoundPage(w, root), sendFile(w, r, root, "index.html"):
	default:
		http.NotFound(w, r)
	}
	return nil
}

// hidden reports whether a path has a part such as .env, .git or "..".
func hidden(name string) bool {
	return slices.ContainsFunc(strings.Split(name, "/"), func(part string) bool { return strings.HasPrefix(part, ".") && part != ".well-known" })
}

// openFile returns nil unless name is a regular file within the root.
func openFile(root *os.Root, name string) (*os.File, fs.FileInfo) {
	f, err := root.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK, 0) // a FIFO would block
	if err != nil {
		return nil, nil
	}
	info, err := f.Stat()
	if err != nil || !info.Mode().IsRegular() {
		f.Close()
		return nil, nil
	}
	return f, info
}

func isFile(root *os.Root, name string) bool {
	info, err := root.Stat(name)
	return err == nil && info.Mode().IsRegular()
}

// sendFile reports whether the file exists. It sends a compressed copy instead if the client accepts that.
func sendFile(w http.ResponseWriter, r *http.Request, root *os.Root, name string) bool {
	if !isFile(root, name) {
		return false
	}
	kind := mime.TypeByExtension(path.Ext(name))
	for _, variant := range []struct{ encoding, suffix string }{{"br", ".br"}, {"gzip", ".gz"}, {}} {
		if variant.encoding != "" && (kind == "" || !accepts(r, variant.encoding)) {
			continue
		}
		f, info := openFile(root, name+variant.suffix)
		if f == nil {
			continue
		}
		defer f.Close()
		h := w.Header()
		if variant.encoding != "" {
			h.Set("Content-Encoding", variant.encoding)
			if r.Header.Get("If-Match") == "" { // ServeContent leaves it out with an encoding, and would keep it in a 412
				h.Set("Content-Length", strconv.FormatInt(info.Size(), 10))
			}
		}
		if kind != "" {
			h.Set("Content-Type", kind)
		}
		h.Set("ETag", tagOf(f, info))
		http.ServeContent(w, r, name, time.Time{}, f)
		return true
	}
	return false
}

// tagOf does not rely on a file's time, which reproducible builds make the same for all versions, and copies different on each node.
func tagOf(f *os.File, info fs.FileInfo) string {
	if info.Size() <= maxSummedBytes {
		sum := crc32.NewIEEE()
		if _, err := io.Copy(sum, io.NewSectionReader(f, 0, info.Size())); err == nil {
			return fmt.Sprintf(`"%x-%x"`, info.Size(), sum.Sum32())
		}
	}
	return fmt.Sprintf(`"%x-%x-%x"`, info.Size(), info.ModTime().UnixNano(), platform.Inode(info))
}

func accepts(r *http.Request, encoding string) bool {
	for entry := range strings.SplitSeq(r.Header.Get("Accept-Encoding"), ",") {
		if name, parameters, err := mime.ParseMediaType(entry); err == nil && name == encoding {
			weight, _ := strconv.ParseFloat(cmp.Or(parameters["q"], "1"), 64)
			return weight > 0
		}
	}
	return false
}

// sendNotFoundPage reports whether the site has a 404.html, and so is not a single-page application.
func sendNotFoundPage(w http.ResponseWriter, root *os.Root) bool {
	f, _ := openFile(root, "404.html")
	if f == nil {
		return false
	}
	defer f.Close()
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.WriteHeader(http.StatusNotFound)
	_, _ = io.Copy(w, f) // the client may be gone
	return true
}

// CheckSite refuses a directory that would publish the node's own files. Its result cannot be kept, since a deployment may switch a link.
func CheckSite(directory, dataDirectory string) (string, error) {
	resolved := func(path string) string {
		path, _ = filepath.Abs(path)
		if target, err := filepath.EvalSymlinks(path); err == nil {
			path = target
		}
		return strings.TrimSuffix(path, "/") + "/"
	}
	if site, data := resolved(directory), resolved(dataDirectory); directory != "" && (strings.HasPrefix(data, site) || strings.HasPrefix(site, data)) {
		return "", fmt.Errorf("%s overlaps the data directory, and is not served", directory)
	}
	return directory, nil
}
