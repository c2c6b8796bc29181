package resp

// AppendLike parses the request at the start of buf, which must begin with o, and appends its
// arguments to args. It returns size 0 if the request is incomplete or needs [Parser.AppendNext].
//
// Deprecated: Use [Parser.AppendAlike], which parses several requests in one call.
func (p *Parser) AppendLike(o *Opening, args [][]byte, buf []byte) (extended [][]byte, size int) {
	var ends [1]int
	extended, requests := p.AppendAlike(o, args, buf, ends[:])
	if requests == 0 {
		return nil, 0
	}
	return extended, ends[0]
}
