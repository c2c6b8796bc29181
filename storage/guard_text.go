package storage

// guardText explains the guard file, which stops programs that know only format 1.
// The text is written to disk and compared byte for byte, so its wording must not change.
const guardText = `
This file holds no data. Beside it lies a log whose files end in ".wal". Programs that look for ".log" only, as earlier
versions did, would take the directory for an empty one and begin anew: this file makes them stop.
`
