module example.com/orders

go 1.27.0

require (
	github.com/ember-cluster/ember v0.0.0
	github.com/ember-cluster/ember/sim/hosts v0.0.0
	github.com/jackc/pgx/v5 v5.14.1
	github.com/twmb/franz-go v1.22.6
)

require (
	al.essio.dev/pkg/shellescape v1.6.1 // indirect
	github.com/anishathalye/porcupine v1.3.1 // indirect
	github.com/jackc/pgpassfile v1.0.0 // indirect
	github.com/jackc/pgservicefile v0.0.0-20240606120523-5a60cdf6a761 // indirect
	github.com/jackc/puddle/v2 v2.2.4 // indirect
	github.com/klauspost/compress v1.21.0 // indirect
	github.com/pierrec/lz4/v4 v4.2.1 // indirect
	github.com/twmb/franz-go/pkg/kfake v0.0.0-20260918054303-01f206a7e32c // indirect
	github.com/twmb/franz-go/pkg/kmsg v1.15.3 // indirect
	golang.org/x/sync v0.25.0 // indirect
	golang.org/x/sys v0.51.0 // indirect
	golang.org/x/text v0.45.0 // indirect
)

replace (
	github.com/ember-cluster/ember => ../..
	github.com/ember-cluster/ember/sim/hosts => ../../sim/hosts
)
