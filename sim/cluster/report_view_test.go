package cluster

import (
	"strings"
	"testing"

	"github.com/ember-cluster/ember/sim/view"
)

func TestAViolationIsShownWithItsOperations(t *testing.T) {
	r := tampered(t, func(c *Cluster) {
		c.perform(t, []string{"SET", "s1", "new"})
		c.perform(t, []string{"GET", "s1"})
		c.clients.History.Operations[len(c.clients.History.Operations)-1].Reply.Text = "never written"
	})
	meta, err := r.ViewMeta()
	if err != nil {
		t.Fatal(err)
	}
	_, window, ok := r.Judgement.Window()
	if !ok || len(meta.Unexplained) != len(window) || !strings.Contains(meta.Explanation, "<svg") {
		t.Errorf("%d of %d operations are shown as unexplained, with a page of %d bytes", len(meta.Unexplained), len(window), len(meta.Explanation))
	}
	if meta.Failure == nil || meta.Verdict != "violation" || meta.Space.Size != 16384 {
		t.Errorf("the view got %+v", meta.Failure)
	}
	if !strings.Contains(r.Detail, "  client-1 ") || strings.Contains(r.Detail, "client 1") {
		t.Errorf("the detail does not call the client by its host's name:\n%s", r.Detail)
	}
}

func TestAPanicIsShownWithItsStack(t *testing.T) {
	r := tampered(t, breakFirstNode)
	meta, err := r.ViewMeta()
	if err != nil {
		t.Fatal(err)
	}
	if meta.Failure == nil || meta.Failure.Host != "node-1" || !strings.Contains(meta.Detail, "stepOutOfRange") {
		t.Errorf("the view got %+v: %s", meta.Failure, meta.Detail)
	}
}

func TestOperationsAreShownWithTheirRedirects(t *testing.T) {
	config, plan := smallRun(3)
	config.Clients[0].Cache = CacheWrong
	r := mustRun(t, config, plan)
	moved := 0
	for _, host := range r.Cluster.World.Hosts() {
		requester, ok := host.Process().(view.Requester)
		if !ok {
			continue
		}
		for i := range requester.Operations() {
			op := requester.Operation(i)
			last := op.Attempts[len(op.Attempts)-1]
			// CROSSSLOT is a final reply
			refused := last.Answer != "" && !strings.HasPrefix(last.Answer, "CROSSSLOT ")
			if op.Outcome == view.Answered && (op.Reply == "" || refused || op.Return < op.Call) {
				t.Errorf("an answered operation is shown as %+v", op)
			}
			for _, attempt := range op.Attempts {
				if strings.HasPrefix(attempt.Answer, "MOVED ") {
					moved++
				}
			}
		}
	}
	if moved == 0 || moved != r.Redirects.Moved {
		t.Errorf("%d redirects are shown, the clients followed %d", moved, r.Redirects.Moved)
	}
}
