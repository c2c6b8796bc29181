package lua

// Chunk is a compiled chunk. Any machine can run it.
type Chunk struct{ main *proto }

// Compiler compiles chunks. It reuses the memory of the syntax tree and of unfinished code, because
// allocating and collecting that took nearly half of the time. The zero Compiler is ready for use.
type Compiler struct {
	nodes nodes
	// room has spare capacity for the code of the functions that are being generated.
	room draft
}

// Compile compiles source. Syntax errors are worded as in Lua 5.1 and refer to the chunk by name.
func (c *Compiler) Compile(name, source string) (chunk *Chunk, err error) {
	defer func() {
		c.nodes.reset()
		c.room.reset()
		if caught := recover(); caught != nil {
			failure, ok := caught.(syntaxError)
			if !ok {
				panic(caught)
			}
			err = failure
		}
	}()
	main := parse(name, source, &c.nodes)
	if c.room.code == nil {
		c.room = newDraft()
	}
	return &Chunk{generate(name, main, c.room)}, nil
}

func (e syntaxError) Error() string { return string(e) }

// nodes holds the common nodes of one syntax tree. Compiled code refers to none of them.
type nodes struct {
	constants   pool[constantExpression]
	globals     pool[globalExpression]
	indexes     pool[indexExpression]
	calls       pool[callExpression]
	operations  pool[binaryExpression]
	variables   pool[variable]
	functions   pool[function]
	expressions pool[expression]
	statements  pool[statement]
}

// reset invalidates the nodes, so that they keep no source alive.
func (n *nodes) reset() {
	n.constants.reset()
	n.globals.reset()
	n.indexes.reset()
	n.calls.reset()
	n.operations.reset()
	n.variables.reset()
	n.functions.reset()
	n.expressions.reset()
	n.statements.reset()
}

// pool allocates values in blocks, and keeps the last block for reuse.
type pool[T any] struct{ block []T }

// maxBlock limits the values in a block of a pool.
const maxBlock = 256

// new returns a pointer to a copy of value. It is valid until reset.
func (p *pool[T]) new(value T) *T {
	if len(p.block) == cap(p.block) {
		p.block = make([]T, 0, min(2*cap(p.block)+4, maxBlock))
	}
	p.block = append(p.block, value)
	return &p.block[len(p.block)-1]
}

// clone returns a copy of values. It is valid until reset.
func (p *pool[T]) clone(values []T) []T {
	if len(values) > maxBlock/4 {
		return append([]T(nil), values...)
	}
	if len(p.block)+len(values) > cap(p.block) {
		p.block = make([]T, 0, min(2*cap(p.block)+len(values), maxBlock))
	}
	start := len(p.block)
	p.block = append(p.block, values...)
	return p.block[start:len(p.block):len(p.block)]
}

func (p *pool[T]) reset() {
	clear(p.block)
	p.block = p.block[:0]
}
