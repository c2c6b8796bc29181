package s3host_test

import (
	"context"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim/goroutines"
	"github.com/ember-cluster/ember/sim/hosts/s3host"
	"github.com/ember-cluster/ember/sim/simtest"
	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
)

func TestMain(m *testing.M) { goroutines.Main(m) }

func connect(t *testing.T) *minio.Core {
	// A retry could apply a write twice.
	options := minio.Options{Creds: credentials.NewStaticV4("any", "any", ""), Region: "any", MaxRetries: 1}
	client, err := minio.NewCore("s3:9000", &options)
	if err != nil {
		t.Fatal(err)
	}
	return client
}

func TestObjectsAreLinearizable(t *testing.T) {
	get := func(key string) (string, error) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		object, _, _, err := connect(t).GetObject(ctx, "files", key, minio.GetObjectOptions{})
		if minio.ToErrorResponse(err).Code == minio.NoSuchKey {
			return "", nil
		} else if err != nil {
			return "", err
		}
		defer object.Close()
		value, err := io.ReadAll(object)
		return string(value), err
	}
	put := func(key, value string) error {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, err := connect(t).Client.PutObject(ctx, "files", key, strings.NewReader(value), int64(len(value)), minio.PutObjectOptions{})
		return err
	}
	test := goroutines.Test{
		Hosts:   []goroutines.Host{s3host.New("s3", "files")},
		Options: simtest.Options{Seeds: simtest.Seeds{First: 1, Last: 20}},
	}
	test.UseStore(get, put)
	goroutines.Run(t, test)
}

func TestMissingFeaturesAreRefused(t *testing.T) {
	goroutines.Run(t, goroutines.Test{
		Hosts: []goroutines.Host{s3host.New("s3", "files")},
		Recovered: func() error {
			err := connect(t).RemoveObjectTagging(t.Context(), "files", "key", minio.RemoveObjectTaggingOptions{})
			if minio.ToErrorResponse(err).Code != minio.NotImplemented {
				t.Fatalf("removing tags returns %v", err)
			}
			return nil
		},
		Options: simtest.Options{Seeds: simtest.Seeds{First: 1, Last: 1}},
	})
}
