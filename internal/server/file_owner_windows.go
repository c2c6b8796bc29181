package server

import (
	"io/fs"
	"os"
)

func takeOwner(*os.File, fs.FileInfo) {}
