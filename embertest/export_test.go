package embertest

import "time"

// SetCheckInterval changes how often the watchdog looks for progress.
func SetCheckInterval(d time.Duration) { checkInterval = d }
