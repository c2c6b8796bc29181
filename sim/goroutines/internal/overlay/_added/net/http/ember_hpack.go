package http

import (
	"math"

	"golang.org/x/net/http2/hpack"
)

// EmberHeaderDecoder returns a decoder for the header blocks that one end of an HTTP/2 connection
// sends. It lends the standard library's copy of hpack to package wire, so that a user's module need
// not require x/net.
func (Protocols) EmberHeaderDecoder() func(block []byte) (map[string]string, error) {
	const tableSize = 4096 // until the encoder announces another
	decoder := hpack.NewDecoder(tableSize, nil)
	decoder.SetAllowedMaxDynamicTableSize(math.MaxUint32)
	return func(block []byte) (map[string]string, error) {
		fields, err := decoder.DecodeFull(block)
		header := map[string]string{}
		for _, field := range fields {
			header[field.Name] = field.Value
		}
		return header, err
	}
}
