#ifndef QUARTET_CZLIB_SHIM_H
#define QUARTET_CZLIB_SHIM_H
/* If this header is not found: apt-get install zlib1g-dev (cluster/up does it for you). */
#include <zlib.h>

/* inflateInit2 is a macro, which Swift does not import. Adding 16 to the window's bits selects the gzip format. */
static inline int quartet_begin_gunzip(z_stream *stream) {
  return inflateInit2(stream, MAX_WBITS + 16);
}
static inline int quartet_begin_gzip(z_stream *stream) {
  return deflateInit2(stream, Z_BEST_SPEED, Z_DEFLATED, MAX_WBITS + 16, 8, Z_DEFAULT_STRATEGY);
}
/* Negative bits select raw deflate, which has no header and no checksum. */
static inline int quartet_begin_raw_deflate(z_stream *stream, int level, int window_bits, int memory_level) {
  return deflateInit2(stream, level, Z_DEFLATED, -window_bits, memory_level, Z_DEFAULT_STRATEGY);
}
static inline int quartet_begin_raw_inflate(z_stream *stream) {
  return inflateInit2(stream, -MAX_WBITS);
}
#endif
