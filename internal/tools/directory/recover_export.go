package directory

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/storage"
)

// An export carries a survivor to the host on which recover runs. It is compressed JSON in a PEM
// block, so that it passes through terminals and container logs, and so that exports can be
// concatenated. gzip provides the checksum.
const (
	exportType = "EMBER SURVIVOR"
	// maxExportBytes bounds both a file of exports and one export after decompression.
	maxExportBytes = 64 << 20
)

// configuration gives a topology.State a JSON form. The State may be nil.
type configuration struct{ State *topology.State }

// MarshalJSON implements json.Marshaler.
func (c configuration) MarshalJSON() ([]byte, error) {
	if c.State == nil {
		return []byte("null"), nil
	}
	return json.Marshal(c.State.Append(nil))
}

// UnmarshalJSON implements json.Unmarshaler.
func (c *configuration) UnmarshalJSON(text []byte) error {
	var data []byte
	err := json.Unmarshal(text, &data)
	if err == nil && data != nil {
		c.State, err = topology.Decode(data)
	}
	return err
}

// export prints the export of each directory. The nodes may be running.
func (c *recoverCommand) export(out io.Writer) error {
	if c.Yes || len(c.Survivors) > 0 {
		return errors.New("--export changes nothing, and cannot be combined with --yes or --survivors")
	}
	readLive := func(directory storage.Directory, options storage.LogOptions) (uint64, error) {
		return storage.ReadLiveLog(directory, options, copyPause)
	}
	host, _ := os.Hostname() // only a label
	for _, dir := range c.Dirs {
		directory, err := viewNode(dir)
		if err != nil {
			return err
		}
		r, err := readDirectory(dir, directory, readLive, c.Damaged)
		if err != nil {
			return err
		}
		r.Exported = time.Now().UTC()
		r.Source = fmt.Sprintf("%s:%s (exported %s)", host, dir, r.Exported.Format(time.RFC3339))
		if err := writeExport(out, &r.survivor); err != nil {
			return err
		}
	}
	return nil
}

func writeExport(out io.Writer, r *survivor) error {
	var packed bytes.Buffer
	packer := gzip.NewWriter(&packed)
	if err := json.NewEncoder(packer).Encode(r); err != nil {
		return err
	}
	if err := packer.Close(); err != nil {
		return err
	}
	return pem.Encode(out, &pem.Block{Type: exportType, Headers: map[string]string{"Node": r.Node.String()}, Bytes: packed.Bytes()})
}

// readExportFile returns the survivors in a file of exports, or in the standard input for "-".
func readExportFile(path string) ([]*survivor, error) {
	file := os.Stdin
	if path != "-" {
		var err error
		if file, err = os.Open(path); err != nil {
			return nil, err
		}
		defer file.Close()
	}
	survivors, err := readExports(file)
	if err != nil {
		return nil, fmt.Errorf("cannot read the survivors in %s: %w", file.Name(), err)
	}
	return survivors, nil
}

// readExports decodes one or more exports, and skips any text between them.
func readExports(from io.Reader) (survivors []*survivor, err error) {
	text, err := readLimited(from)
	if err != nil {
		return nil, err
	}
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if block.Type != exportType {
			continue
		}
		r, err := decodeExport(block.Bytes)
		if err != nil {
			return nil, fmt.Errorf("export %d is damaged or from a later release: %w", len(survivors)+1, err)
		}
		survivors = append(survivors, r)
	}
	// pem.Decode skips a malformed block, which may be the one with the newest configuration.
	begun, ended := bytes.Count(text, []byte("BEGIN "+exportType)), bytes.Count(text, []byte("END "+exportType))
	switch all := max(begun, ended); {
	case all == 0:
		return nil, errors.New("it has no output of embernode recover --export")
	case len(survivors) < all:
		return nil, fmt.Errorf("only %d of its %d exports are complete", len(survivors), all)
	}
	return survivors, nil
}

func decodeExport(packed []byte) (*survivor, error) {
	unpacker, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		return nil, err
	}
	text, err := readLimited(unpacker)
	if err != nil {
		return nil, err
	}
	var r survivor
	if err := json.Unmarshal(text, &r); err != nil {
		return nil, err
	}
	if r.Committed.State == nil || len(r.Raft.Changes) > 0 && r.Raft.End.State == nil {
		return nil, errors.New("a configuration is missing")
	}
	return &r, nil
}

func readLimited(from io.Reader) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(from, maxExportBytes+1))
	if err == nil && len(data) > maxExportBytes {
		return nil, fmt.Errorf("it is larger than %d MB", maxExportBytes>>20)
	}
	return data, err
}
