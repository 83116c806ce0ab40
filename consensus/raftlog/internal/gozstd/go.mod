// The root go.mod replaces the C library with this module. zstd.go explains why.
module github.com/DataDog/zstd

go 1.26.0

require github.com/klauspost/compress v1.20.3
