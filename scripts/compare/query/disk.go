package main

import (
	"fmt"
	"log"
	"strconv"
)

// copyAsZSTD copies the events into one part with ZSTD, which Dunlin uses too. No query reads the copy.
var copyAsZSTD = []string{
	"DROP TABLE IF EXISTS logs.zstd SYNC",
	`CREATE TABLE logs.zstd (stream LowCardinality(String) CODEC(ZSTD(3)), ms Int64 CODEC(Delta, ZSTD(3)),
	type LowCardinality(String) CODEC(ZSTD(3)), data String CODEC(ZSTD(3))) ENGINE = MergeTree ORDER BY (stream, ms)`,
	"INSERT INTO logs.zstd SELECT * FROM logs.events",
	"OPTIMIZE TABLE logs.zstd FINAL",
}

// measureDisk notes the bytes on disk for one copy of an event. It must run before any append.
func (b *bench) measureDisk() error {
	size, err := b.cluster.DiskBytes()
	if err != nil {
		return err
	}
	b.noteBytes("on disk in a Dunlin replica, without logs", float64(size)/float64(len(b.cluster.Hosts)))
	return b.measureClickHouseDisk()
}

func (b *bench) measureClickHouseDisk() error {
	for _, sql := range copyAsZSTD {
		if _, err := b.clickHouse.Query(sql); err != nil {
			return err
		}
	}
	const parts = " FROM system.parts WHERE active AND database = 'logs' AND table = "
	for _, sql := range []string{ // each returns a description and a size
		"SELECT 'on disk in ClickHouse ' || version() || ' with its default, ' || any(default_compression_codec), sum(bytes_on_disk)" + parts + "'events'",
		"SELECT 'on disk in ClickHouse with ZSTD(3)', sum(bytes_on_disk)" + parts + "'zstd'",
		"SELECT 'of uncompressed data, without stream, time and type', sum(length(data)) FROM logs.events",
	} {
		result, err := b.clickHouse.Query(sql)
		if err != nil {
			return err
		}
		size, err := strconv.ParseFloat(result.Rows[0][1], 64)
		if err != nil {
			return err
		}
		b.noteBytes(result.Rows[0][0], size)
	}
	return nil
}

func (b *bench) noteBytes(description string, size float64) {
	note := fmt.Sprintf("An event has %.1f bytes %s.", size/float64(b.events), description)
	log.Print(note)
	b.notes = append(b.notes, note)
}
