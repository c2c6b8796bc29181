package ordered

// paged is a list that grows by pages. Doubling a slice of a million entries would stall the node,
// because a goroutine that allocates much must help the garbage collector.
type paged[T any] struct {
	head []T
	// rest holds the later pages. It is nil for most lists, and a pointer to keep them small.
	rest *[][]T
}

const pageSize = 1024

func itemCount[T any](p *paged[T]) int {
	if p.rest == nil {
		return len(p.head)
	}
	rest := *p.rest
	return len(rest)*pageSize + len(rest[len(rest)-1])
}

func itemAt[T any](p *paged[T], i int) *T {
	if i < pageSize {
		return &p.head[i]
	}
	return &(*p.rest)[i/pageSize-1][i%pageSize]
}

func appendItem[T any](p *paged[T], v T) {
	length := itemCount(p)
	if length < pageSize {
		p.head = append(p.head, v)
		return
	}
	if p.rest == nil {
		p.rest = new([][]T)
	}
	if length%pageSize == 0 {
		*p.rest = append(*p.rest, make([]T, 0, pageSize))
	}
	last := &(*p.rest)[length/pageSize-1]
	*last = append(*last, v)
}
