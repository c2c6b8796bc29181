package load

import "testing"

func TestPhases(t *testing.T) {
	p := Phases{starts: []phaseStart{{"idle", 0}, {"job", 10}, {"idle", 20}}}
	p.record([]timing{{1, 1}, {10, 50}, {11, 90}, {12, 2}, {19, 70}, {25, 60}}, 50)
	if p99, share := p.Tail("job"); p99 != 90 || share != 0.75 {
		t.Errorf("the job has a p99 of %v, and a share of %v", p99, share)
	}
	if p99, share := p.Tail("idle"); p99 != 60 || share != 0.25 {
		t.Errorf("the rest has a p99 of %v, and a share of %v", p99, share)
	}
}
