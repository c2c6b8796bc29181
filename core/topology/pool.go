package topology

// A Pool lets the nodes of one process share their configurations. A simulation of n nodes would
// otherwise decode, check and keep each version n times. Its methods return what the functions with
// the same names return, but do the work once for each distinct input.
//
// The zero Pool is empty, and never releases a State. A nil Pool shares nothing. A Pool is not safe
// for concurrent use.
type Pool struct {
	// None of the maps is iterated.
	byEncoding map[string]*State
	byUpdate   map[pooledUpdate]*State
	checked    map[*State]bool
	// deltas has the deltas that the pool's archives have made, by their base and result.
	deltas map[[2]Stamp][]byte
}

type pooledUpdate struct {
	base   *State
	update string
}

// Decode is like the function Decode.
func (p *Pool) Decode(data []byte) (*State, error) {
	if p == nil {
		return Decode(data)
	}
	if s := p.byEncoding[string(data)]; s != nil {
		return s, nil
	}
	s, err := Decode(data)
	if err != nil {
		return nil, err
	}
	return p.intern(s, data), nil
}

// ReadUpdate is like the function ReadUpdate.
func (p *Pool) ReadUpdate(base *State, data []byte) (*State, error) {
	switch {
	case p == nil:
		return ReadUpdate(base, data)
	case len(data) > 0 && data[0] == updateFull:
		return p.Decode(data[1:])
	}
	key := pooledUpdate{base, string(data)}
	if s := p.byUpdate[key]; s != nil {
		return s, nil
	}
	s, err := ReadUpdate(base, data)
	if err != nil {
		return nil, err
	}
	s = p.intern(s, s.Append(nil))
	p.byUpdate[key] = s
	return s, nil
}

// Check is like State.Check.
func (p *Pool) Check(s *State) error {
	if p != nil && p.checked[s] {
		return nil
	}
	err := s.Check()
	if p != nil && err == nil {
		p.init()
		p.checked[s] = true
	}
	return err
}

// NewArchive is like the function NewArchive. The pool's archives make each delta only once.
func (p *Pool) NewArchive(limit int) *Archive { return &Archive{limit: limit, pool: p} }

// appendDelta is like State.appendDelta.
func (p *Pool) appendDelta(dst []byte, s, base *State) []byte {
	if p == nil {
		return s.appendDelta(dst, base)
	}
	p.init()
	key := [2]Stamp{base.Stamp(), s.Stamp()}
	if p.deltas[key] == nil {
		p.deltas[key] = s.appendDelta(nil, base)
	}
	return append(dst, p.deltas[key]...)
}

// intern returns the pool's State with an encoding. If it has none, that becomes s.
func (p *Pool) intern(s *State, encoding []byte) *State {
	p.init()
	if known := p.byEncoding[string(encoding)]; known != nil {
		return known
	}
	p.byEncoding[string(encoding)] = s
	return s
}

func (p *Pool) init() {
	if p.byEncoding == nil {
		*p = Pool{
			byEncoding: map[string]*State{}, byUpdate: map[pooledUpdate]*State{}, checked: map[*State]bool{},
			deltas: map[[2]Stamp][]byte{},
		}
	}
}
