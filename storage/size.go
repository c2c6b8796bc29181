package storage

// LogSize returns the total size of a log's segments without their headers and start frames, or 0
// if the log is empty or does not exist. It reads only the file sizes, so a torn tail is included.
func LogSize(directory Directory, name string) (int64, error) {
	names, err := directory.List()
	if err != nil {
		return 0, err
	}
	var total int64
	for _, file := range names {
		if _, ok := parseNumberedName(name, file, segmentSuffix); !ok {
			continue
		}
		size, err := fileSize(directory, file)
		if err != nil {
			return 0, err
		}
		total += max(0, size-segmentHeaderSize-frameSize)
	}
	return total, nil
}

func fileSize(directory Directory, name string) (int64, error) {
	file, err := directory.Open(name)
	if err != nil {
		return 0, err
	}
	defer func() { _ = file.Close() }() // opened only for its size
	return file.Size()
}
