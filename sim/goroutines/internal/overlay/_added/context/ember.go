package context

import "runtime"

// Done notices a context whose timer runs on real time.
func (c *timerCtx) Done() <-chan struct{} {
	if !c.simulated {
		runtime.EmberUseRealTimer()
	}
	return c.cancelCtx.Done()
}

// emberOnlySimulated keeps f from running on real files if its context, such as the test's, ends
// after the run.
func emberOnlySimulated(f func()) func() {
	return func() {
		if runtime.EmberSimulated() {
			f()
		}
	}
}
