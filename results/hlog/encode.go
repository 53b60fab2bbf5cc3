package hlog

import (
	"bytes"
	"compress/zlib"
	"encoding/base64"
	"encoding/binary"
	"math/bits"
)

// encoder writes HdrHistogram's compressed V2 encoding, and reuses its compressor. The library's Encode sets up a
// new compressor for each histogram, which takes 0.5 ms and 800 KB. The driver encodes a histogram every second
// for each span of each path, so that overhead would raise the measured P99.
type encoder struct{ zlib *zlib.Writer }

// encode returns the samples as base64.
func (e *encoder) encode(s *Samples) string {
	var counts []byte // by index; -n stands for n empty buckets
	var next int64
	s.packed.ForEachBucket(func(value, count int64) bool {
		shift := max(bits.Len64(uint64(value))-histogramBits, 0)
		index := int64(shift)<<(histogramBits-1) + value>>shift
		if index > next {
			counts = binary.AppendVarint(counts, next-index)
		}
		counts, next = binary.AppendVarint(counts, count), index+1
		return true
	})
	header := struct {
		Cookie, Length, IndexOffset, Digits int32
		Lowest, Highest                     int64
		ConversionRatio                     float64
	}{0x1c849313, int32(len(counts)), 0, histogramDigits, histogramLowestNS, histogramHighestNS, 1}

	// Nothing below can fail: the level is valid, and the writes go to memory.
	out := bytes.NewBuffer([]byte{0x1c, 0x84, 0x93, 0x14, 0, 0, 0, 0}) // a cookie, and room for the length
	if e.zlib == nil {
		e.zlib, _ = zlib.NewWriterLevel(out, zlib.HuffmanOnly) // the other levels are slow to reset
	}
	e.zlib.Reset(out)
	_ = binary.Write(e.zlib, binary.BigEndian, header)
	_, _ = e.zlib.Write(counts)
	_ = e.zlib.Close()
	binary.BigEndian.PutUint32(out.Bytes()[4:], uint32(out.Len()-8))
	return base64.StdEncoding.EncodeToString(out.Bytes())
}
