package kafkahost_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines"
	"github.com/ember-cluster/ember/sim/hosts/kafkahost"
	"github.com/ember-cluster/ember/sim/simtest"
	"github.com/twmb/franz-go/pkg/kgo"
)

func TestMain(m *testing.M) { goroutines.Main(m) }

func TestAGroupReadsEachAcknowledgedRecordOnce(t *testing.T) {
	connect := func(options ...kgo.Opt) *kgo.Client {
		client, err := kgo.NewClient(append(options, kgo.SeedBrokers("kafka:9092"))...)
		if err != nil {
			t.Fatal(err)
		}
		return client
	}
	var acknowledged, read []string
	var consumer *kgo.Client
	goroutines.Run(t, goroutines.Test{
		Hosts: []goroutines.Host{kafkahost.New("kafka", "events")},
		Input: func(_ *sim.Random, n int) []string { return []string{fmt.Sprint("event-", n)} },
		Client: func(inputs <-chan []string) {
			producer := connect(kgo.DefaultProduceTopic("events"))
			for in := range inputs {
				if producer.ProduceSync(t.Context(), kgo.KeyStringRecord(in[0], in[0])).FirstErr() == nil {
					acknowledged = append(acknowledged, in[0])
					goroutines.Mark("acknowledged")
				}
			}
		},
		Recovered: func() error {
			if consumer == nil {
				consumer = connect(kgo.ConsumerGroup("readers"), kgo.ConsumeTopics("events"))
			}
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			for _, record := range consumer.PollFetches(ctx).Records() {
				if slices.Contains(read, string(record.Value)) {
					t.Fatalf("%s is stored twice", record.Value)
				}
				read = append(read, string(record.Value))
			}
			for _, event := range acknowledged {
				if !slices.Contains(read, event) {
					return fmt.Errorf("%s is missing", event)
				}
			}
			return nil
		},
		Options: simtest.Options{Seeds: simtest.Seeds{First: 1, Last: 20}, Marks: []string{"acknowledged"}},
	})
}
