package tidy

// pending lists the package directories and Markdown files that do not follow the readability rules
// yet. Remove an entry when it does; never add one. To see the findings for some entries, run
//
//	go test ./internal/tidy -run TestReadability -only core/shard,README.md
var pending = []string{
}
