package rdb

// spool is a queue of bytes. It keeps them in pieces, so that growing never copies more than one,
// and the memory of a piece is freed once it has been taken.
type spool struct {
	// full are the pieces before tail, oldest first, and held is their size.
	full [][]byte
	held int
	// tail is the piece to which the caller appends. It calls seal afterwards.
	tail []byte
}

// spoolPiece is the size from which a piece is full.
const spoolPiece = 256 << 10

// seal begins a new piece if the last one is full.
func (s *spool) seal() {
	if len(s.tail) >= spoolPiece {
		s.push(s.tail)
		s.tail = nil
	}
}

func (s *spool) push(piece []byte) {
	if len(piece) > 0 {
		s.full = append(s.full, piece)
		s.held += len(piece)
	}
}

// join moves the bytes of another spool to the end of this one.
func (s *spool) join(other *spool) {
	if len(other.full) == 0 {
		s.tail = append(s.tail, other.tail...)
		s.seal()
	} else {
		s.push(s.tail)
		s.full = append(s.full, other.full...)
		s.held += other.held
		s.tail = other.tail
	}
	*other = spool{}
}

// take moves up to limit bytes to dst.
func (s *spool) take(dst []byte, limit int) []byte {
	for len(s.full) > 0 && limit > 0 {
		size := min(len(s.full[0]), limit)
		dst = append(dst, s.full[0][:size]...)
		limit -= size
		s.held -= size
		if s.full[0] = s.full[0][size:]; len(s.full[0]) == 0 {
			s.full[0] = nil
			s.full = s.full[1:]
		}
	}
	size := min(len(s.tail), limit)
	dst = append(dst, s.tail[:size]...)
	switch {
	case size < len(s.tail):
		s.tail = s.tail[size:]
	case cap(s.tail) <= spoolPiece: // a reader that keeps up then causes no garbage
		s.tail = s.tail[:0]
	default:
		s.tail = nil
	}
	return dst
}

func (s *spool) size() int { return s.held + len(s.tail) }
