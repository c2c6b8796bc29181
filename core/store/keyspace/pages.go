package keyspace

// pageItems is the number of items in a full page.
const (
	pageShift = 12
	pageItems = 1 << pageShift
	// firstPageItems is the initial capacity of the first page. push grows it explicitly, because
	// append's growth differs between platforms and Go versions.
	firstPageItems = 8
)

// pages is a slice that grows and shrinks one page at a time, so that growth never copies more than
// one page.
type pages[T any] struct {
	// All pages but the last two are full. At most one empty page follows those in use.
	pages  [][]T
	length int
	// room is the total capacity in items.
	room int
}

func (p *pages[T]) at(i int) *T { return &p.pages[i>>pageShift][i&(pageItems-1)] }

func (p *pages[T]) push(item T) {
	page := p.length >> pageShift
	if page == len(p.pages) {
		size := pageItems
		if page == 0 { // start small, because most slices stay short
			size = firstPageItems
		}
		p.pages = append(p.pages, make([]T, 0, size))
		p.room += size
	}
	if full := p.pages[page]; len(full) == cap(full) {
		p.pages[page] = append(make([]T, 0, 2*cap(full)), full...)
		p.room += cap(full)
	}
	p.pages[page] = append(p.pages[page], item)
	p.length++
}

// pop removes the last item.
func (p *pages[T]) pop() {
	p.length--
	page, i := p.length>>pageShift, p.length&(pageItems-1)
	clear(p.pages[page][i:]) // drop its pointers
	p.pages[page] = p.pages[page][:i]
	if page+2 < len(p.pages) {
		p.room -= cap(p.pages[page+2])
		p.pages[page+2] = nil
		p.pages = p.pages[:page+2]
	}
}
