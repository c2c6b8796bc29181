package sim

import (
	"cmp"
	"fmt"
	"slices"
)

// plannedInput is an input that has been loaded into a world. A plan can have many inputs, so only
// the next one per host and Load call is in the queue, which keeps the queue small.
type plannedInput struct {
	at      int64
	order   uint64 // assigned at load time, as if the input had been pushed then
	host    int32
	follows bool // it is queued only when the previous input leaves the queue
	args    []string
}

// resolveInputs looks up the hosts of inputs.
func (w *World) resolveInputs(inputs []Input) ([]plannedInput, error) {
	// leave room for later loads
	loaded := make([]plannedInput, len(inputs), len(inputs)+len(inputs)/8)
	var h *Host
	for i, in := range inputs {
		if h == nil || h.name != in.Host {
			if h = w.Host(in.Host); h == nil {
				return nil, fmt.Errorf("sim: there is no host %q", in.Host)
			}
		}
		loaded[i] = plannedInput{at: max(int64(in.At), w.now), host: h.index, args: in.Args}
	}
	return loaded, nil
}

// addInputs schedules inputs. It takes ownership of the slice.
func (w *World) addInputs(loaded []plannedInput) {
	for i := range loaded {
		loaded[i].order = w.queue.number(itemInput)
	}
	loaded = w.byHost(loaded)
	first := len(w.inputs)
	if first == 0 {
		w.inputs = loaded
	} else {
		w.inputs = append(w.inputs, loaded...)
	}
	for i := range loaded {
		w.inputs[first+i].follows = i > 0 && loaded[i].host == loaded[i-1].host
		if !w.inputs[first+i].follows {
			w.queueInput(first + i)
		}
	}
}

// byHost returns inputs sorted by host and then by time. In most plans, each host's inputs are
// already in time order.
func (w *World) byHost(loaded []plannedInput) []plannedInput {
	ends := make([]int, len(w.hosts)+1)
	for i := range loaded {
		ends[loaded[i].host+1]++
	}
	for host := range w.hosts {
		ends[host+1] += ends[host]
	}
	sorted := make([]plannedInput, len(loaded), cap(loaded))
	for i := range loaded {
		pos := &ends[loaded[i].host]
		sorted[*pos] = loaded[i]
		*pos++
	}
	earlier := func(a, b plannedInput) int { return cmp.Compare(a.at, b.at) }
	begin := 0
	for _, end := range ends[:len(w.hosts)] {
		if own := sorted[begin:end]; !slices.IsSortedFunc(own, earlier) {
			slices.SortStableFunc(own, earlier)
		}
		begin = end
	}
	return sorted
}

func (w *World) queueInput(number int) {
	in := &w.inputs[number]
	w.queue.insert(item{at: in.at, order: in.order, host: in.host, token: uint64(number)})
}

// inputReached handles an input from the queue and queues its successor.
func (w *World) inputReached(it item) {
	if next := int(it.token) + 1; next < len(w.inputs) && w.inputs[next].follows {
		w.queueInput(next)
	}
	w.hosts[it.host].accept(it)
}
