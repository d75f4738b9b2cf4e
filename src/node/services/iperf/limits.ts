/** iperf3's own bounds: MAX_STREAMS, MAX_BLOCKSIZE, MAX_TIME, MAX_OMIT_TIME. */

export const STREAMS_MAX = 128
export const BLOCK_BYTES_MAX = 1024 * 1024
export const SECONDS_MAX = 86_400
export const OMIT_SECONDS_MAX = 600
