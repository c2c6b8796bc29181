package client

import (
	"errors"
	"slices"
	"strings"
)

const maxSized = 8 << 20

func validateSized(words []string) error {
	if len(words) < 3 || words[len(words)-1] == "" {
		return errors.New("sized takes a number of bytes and a command that ends with a value")
	}
	if _, err := parseCount(words[0], maxSized); err != nil {
		return err
	}
	return ValidateInput(words[1:])
}

// sized expands the arguments of workload.InputSized into an operation.
func sized(words []string) []string {
	size, err := parseCount(words[0], maxSized)
	if err != nil {
		panic("cluster: ValidateInput accepted an invalid input: " + err.Error())
	}
	args := slices.Clone(words[1:])
	value := &args[len(args)-1]
	*value = strings.Repeat(*value, size/len(*value)+1)[:size]
	return args
}
