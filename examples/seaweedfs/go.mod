module example.com/seaweedfs

go 1.27.0

require (
	github.com/ember-cluster/ember v0.0.0
	github.com/seaweedfs/raft v1.2.4
	google.golang.org/grpc v1.85.0
)

require (
	al.essio.dev/pkg/shellescape v1.6.1 // indirect
	github.com/anishathalye/porcupine v1.3.1 // indirect
	golang.org/x/net v0.60.0 // indirect
	golang.org/x/sys v0.51.0 // indirect
	golang.org/x/text v0.45.0 // indirect
	google.golang.org/genproto/googleapis/rpc v0.0.0-20260817212433-ac3dfec99bb1 // indirect
	google.golang.org/protobuf v1.36.12 // indirect
)

replace github.com/ember-cluster/ember => ../..

exclude google.golang.org/genproto v0.0.0-20200526211855-cb27e3aa2013
