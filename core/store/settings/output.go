package settings

import (
	"errors"
	"fmt"
	"strings"

	"github.com/ember-cluster/ember/core/store/keyspace"
)

// OutputClass is a class of clients in client-output-buffer-limit.
type OutputClass uint8

const (
	// NormalOutput applies to ordinary clients.
	NormalOutput OutputClass = iota
	// ReplicaOutput is unused, because Ember's replicas use the cluster bus.
	ReplicaOutput
	// PubSubOutput applies to subscribers.
	PubSubOutput

	outputClasses = iota
)

// outputClassNames are the names that Redis reports, including its old term for replicas.
var outputClassNames = [outputClasses]string{NormalOutput: "normal", ReplicaOutput: "slave", PubSubOutput: "pubsub"}

// OutputLimit limits a client's unread replies, in bytes; 0 means no limit. The client is
// disconnected when they exceed Hard, or exceed Soft continuously for SoftSeconds.
type OutputLimit struct{ Hard, Soft, SoftSeconds int64 }

// OutputLimits holds the limit of each class.
type OutputLimits [outputClasses]OutputLimit

// outputLimits parses groups of a class and three numbers. Other classes keep their limits.
var outputLimits = kind{
	syntax: "CLASS HARD SOFT SECONDS ...",
	format: func(s *Settings) string {
		groups := make([]string, outputClasses)
		for class, limit := range s.OutputLimits {
			groups[class] = fmt.Sprintf("%s %d %d %d", outputClassNames[class], limit.Hard, limit.Soft, limit.SoftSeconds)
		}
		return strings.Join(groups, " ")
	},
	set: func(s *Settings, value string) error {
		words := strings.Fields(value)
		if len(words)%4 != 0 {
			return errors.New("Wrong number of arguments in buffer limit configuration.")
		}
		changed := s.OutputLimits
		for i := 0; i < len(words); i += 4 {
			class, err := parseOutputClass(words[i])
			if err != nil {
				return err
			}
			if changed[class], err = parseOutputLimit(words[i+1 : i+4]); err != nil {
				return err
			}
		}
		s.OutputLimits = changed
		return nil
	},
}

func parseOutputClass(word string) (OutputClass, error) {
	for class, name := range outputClassNames {
		if isWord(word, name) {
			return OutputClass(class), nil
		}
	}
	if isWord(word, "replica") {
		return ReplicaOutput, nil
	}
	return 0, errors.New("Invalid client class specified in buffer limit configuration.")
}

func parseOutputLimit(words []string) (limit OutputLimit, err error) {
	hard, hardErr := parseMemory(words[0])
	soft, softErr := parseMemory(words[1])
	seconds, ok := keyspace.ParseInteger([]byte(words[2]))
	if hardErr != nil || softErr != nil || !ok || seconds < 0 {
		return limit, errors.New("Error in hard, soft or soft_seconds setting in buffer limit configuration.")
	}
	return OutputLimit{Hard: hard, Soft: soft, SoftSeconds: seconds}, nil
}
