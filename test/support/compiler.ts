/** How tests start tsc. This saves a third of its processor time, and changes no result. */

export const THRIFTY_COMPILER = {
  // The compiler is written in Go, and keeps most of what it allocates. So it collects garbage only near this limit.
  GOGC: 'off',
  GOMEMLIMIT: '2GiB',
  // Idle threads of the compiler and the bundler spin, while other tests need the processors.
  GOMAXPROCS: '1',
  RAYON_NUM_THREADS: '1',
  ROLLDOWN_WORKER_THREADS: '1',
}
