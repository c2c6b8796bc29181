// Package e2e tests real clusters while nodes are killed, paused or upgraded, the network is
// partitioned, and slots migrate.
//
//	go -C integration test -tags external ./e2e                               each test once
//	go -C integration test -tags external ./e2e -run Faults -rounds 20        each fault 20 times
//	go -C integration test -tags external ./e2e -run Rolling -from 413fe458   a rolling upgrade
//	go -C integration test -tags external ./e2e -run Offline -from d261056    an upgrade from a low level
//	go -C integration test -tags external ./e2e -run Deploy                   the files in deploy/
//
// Without the tag, only the tests of the directories and backups of earlier releases run, in this
// process. They are in testdata, and old_releases_test.go describes them.
//
// With it, each embernode runs in its own network namespace, and a bridge connects them. The
// clients use go-redis, and package linearizability checks their history.
//
//	 clients ─────┐
//	              │
//	┌───────┐  ┌──┴─────┐  ┌───────┐
//	│ host0 ├──┤ switch ├──┤ host1 │ …   the switch drops packets to make a partition
//	└───────┘  └────────┘  └───────┘
//
// TestDeployKubernetes runs the Helm chart under a real control plane. Its files begin with
// kubernetes_, and include stand-ins for the kubelet, volumes and DNS.
//
// The namespaces disappear when the tests end, and need no privileges if Linux allows user
// namespaces. If it does not, or if ip(8) or nft(8) is missing, the tests are skipped.
//
// # Changing a format
//
// Add the last commit with the old format to releases in old_releases_test.go, and write its
// fixtures. These commands need network namespaces and the repository's history. CI upgrades a
// running cluster only from the last release.
//
//	go -C integration test -tags external ./e2e -run WriteOldDirectories -from COMMIT -rewrite
//	go -C integration test -tags external ./e2e -run 'TestOld|RollingUpgrade' -from COMMIT
package e2e
