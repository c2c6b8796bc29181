package server

import (
	"io/fs"
	"os"
)

func takeGroup(*os.File, fs.FileInfo) {}
