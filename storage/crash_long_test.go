package storage_test

import (
	"errors"
	"testing"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/storage"
	"github.com/ember-cluster/ember/storage/disksim"
)

// The same holds if the process dies again after each operation of the recovery.
func TestEveryCrashOfARecoveryRecovers(t *testing.T) {
	for steps := 0; ; steps++ {
		d, left := newDisk(1), steps
		var s workload
		died := s.run(dying{d, &left})
		for seed := range longtest.Pick(1, 3) {
			crashed := d.Clone()
			crashed.Reseed(random.New(uint64(seed)))
			crashed.Crash()
			for recovering := 0; ; recovering++ {
				again, left := crashed.Clone(), recovering
				options := small()
				options.Room = 10
				_, err := storage.OpenLog(dying{again, &left}, options)
				crashes(again, 3, func(d *disksim.Disk, crash string) {
					if err := s.check(d); err != nil {
						t.Errorf("dead after %d operations, recovery of seed %d dead after %d, %s: %v",
							steps, seed, recovering, crash, err)
					}
				})
				if !errors.Is(err, errDied) {
					break
				}
			}
		}
		if died == nil {
			return
		}
	}
}
