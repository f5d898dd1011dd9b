package guest

import (
	"encoding/json"
	"errors"
	"fmt"
	"unsafe"
)

//go:wasmimport datapunk input
func hostInput(buffer unsafe.Pointer, size int32) int32

//go:wasmimport datapunk emit
func hostEmit(json string) int32

//go:wasmimport datapunk fail
func hostFail(message string) int32

//go:wasmimport datapunk notice
func hostNotice(message string) int32

//go:wasmimport datapunk read_file
func hostReadFile(path string) int32

//go:wasmimport datapunk http
func hostHTTP(request string) int32

func input() []byte {
	buffer := make([]byte, hostInput(nil, 0))
	hostInput(unsafe.Pointer(unsafe.SliceData(buffer)), int32(len(buffer)))
	return buffer
}

// Args decodes the arguments into pointers, as json.Unmarshal does. It must be called before ReadFile and HTTP.
func Args(into ...any) {
	var args []json.RawMessage
	Check(json.Unmarshal(input(), &args))
	if len(args) != len(into) {
		Check(fmt.Errorf("expected %d arguments, got %d", len(into), len(args)))
	}
	for i, arg := range args {
		Check(json.Unmarshal(arg, into[i]))
	}
}

// Emit returns the result, or one row of a set, as json.Marshal encodes it.
func Emit(result any) {
	text, err := json.Marshal(result)
	Check(err)
	hostEmit(string(text))
}

// Check ends the call with an SQL error unless err is nil.
func Check(err error) {
	if err != nil {
		hostFail(err.Error())
	}
}

// Notice sends a message to the client.
func Notice(message string) { hostNotice(message) }

// ReadFile reads a file of a granted directory.
func ReadFile(path string) ([]byte, error) {
	if hostReadFile(path) != 0 {
		return nil, errors.New(string(input()))
	}
	return input(), nil
}

// Request is an HTTP request. The default Method is GET.
type Request struct {
	Method  string              `json:"method"`
	URL     string              `json:"url"`
	Headers map[string][]string `json:"headers"`
	Body    []byte              `json:"body"`
}

// Response is an HTTP response.
type Response struct {
	Status  int
	Headers map[string][]string
	Body    []byte
}

// HTTP calls a granted host. It does not follow redirects.
func HTTP(request Request) (response Response, err error) {
	text, err := json.Marshal(request)
	if err != nil {
		return response, err
	}
	if hostHTTP(string(text)) != 0 {
		return response, errors.New(string(input()))
	}
	err = json.Unmarshal(input(), &response)
	return response, err
}
