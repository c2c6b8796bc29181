package step

import (
	"fmt"
	"testing"
	"time"
)

// At any order and rate of events, each is either logged or counted, the latest of each kind is
// logged eventually, and the rate never exceeds logBurst plus one per logInterval.
func TestLogIsRateLimited(t *testing.T) {
	for _, pause := range []time.Duration{0, time.Millisecond, time.Second, logInterval, 2 * logInterval} {
		t.Run(pause.String(), func(t *testing.T) {
			var c Current
			c.EnableLog(true)
			clock := Clock{Now: time.Hour}
			told, counted, began, last := 0, 0, clock.Now, ""
			take := func() {
				for i := range c.Effects {
					event := c.Effects[i].News
					told, counted, last = told+1, counted+1+event.LeftOut, event.Details[0].Value
				}
				if most := logBurst + int((clock.Now-began)/logInterval); told > most {
					t.Fatalf("%d were logged after %v", told, clock.Now-began)
				}
			}
			const events = 500
			for i := range events {
				clock.Now += pause
				c.Begin(clock)
				c.FlushLog()
				c.Log(LogEvent{Event: MeetFailed, Details: []LogField{{"number", fmt.Sprint(i)}}})
				take()
			}
			for c.LogDeadline() != Never {
				clock.Now = max(c.LogDeadline(), clock.Now)
				c.Begin(clock)
				c.FlushLog()
				take()
			}
			if counted != events || last != fmt.Sprint(events-1) {
				t.Errorf("%d of %d are accounted for, the latest is %s", counted, events, last)
			}
			if pause >= logInterval && told != events {
				t.Errorf("%d of %d were logged although all were within the limit", told, events)
			}
		})
	}
}

func TestAppendQuoted(t *testing.T) {
	for text, want := range map[string]string{
		"plain-1.example:7": "plain-1.example:7", "": `""`, "two words": `"two words"`, "a=b": `"a=b"`, `"`: `"\""`, "é": "é",
		"line\nfeed\r": `"line\nfeed\r"`, "\x1b[31mred": `"\x1b[31mred"`, "\xff": `"\xff"`, "right\u202eleft": `"right\u202eleft"`, "\u2028": `"\u2028"`,
	} {
		if got := string(AppendQuoted(nil, text)); got != want {
			t.Errorf("%q is written as %s, want %s", text, got, want)
		}
	}
	event := LogEvent{Event: MeetFailed, Details: []LogField{{"reason", "no\nfakes=1"}}, LeftOut: 3}
	if got, want := event.String(), MeetFailed.String()+` reason="no\nfakes=1" left_out=3`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
