// Package registry is a dependency whose initializer can depend on the seed.
package registry

import "os"

var Names []string

func init() {
	if os.Getenv("SAMPLE") == "registry" {
		for name := range map[string]bool{"a": true, "b": true} {
			Names = append(Names, name)
		}
	}
}
