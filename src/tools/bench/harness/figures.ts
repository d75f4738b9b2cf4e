/** The result type common to all benchmarks, and how its quantities are named and interpreted. */

/** One quantity of one arm, a value for each round. A missing value is NaN. */
export interface BenchFigure {
  readonly scenario: string
  readonly arm: string
  /** A key of {@link FIGURES}, or a name with its unit in it: `receive Gbit/s`. */
  readonly figure: string
  readonly rounds: readonly number[]
}

export const roundsOf = (
  figures: readonly BenchFigure[],
  scenario: string,
  arm: string,
  figure: string,
): readonly number[] | undefined =>
  figures.find(one => one.scenario === scenario && one.arm === arm && one.figure === figure)?.rounds

/** A load that got nothing through has starved. Another process reports its NaN as null. */
export const isStarved = (figure: string, value: number | null): boolean =>
  value === null || (value === 0 && /\/s\b|PerSecond/.test(figure))

/** Which way a figure should go; null if neither is better. */
export type Better = 'more' | 'less' | null

interface FigureInfo {
  readonly title: string
  readonly unit: string
  readonly better: Better
}

/**
 * A gigabyte is 10^9 bytes, a megabyte 10^6. Delivered bytes are those sent to the program's peer, excluding headers.
 */
export const FIGURES = {
  gbitPerSecond: { title: 'throughput', unit: 'Gbit/s', better: 'more' },
  cpuNsPerByte: { title: 'processor time per byte', unit: 'ns', better: 'less' },
  userNsPerByte: { title: 'processor time per byte, outside the kernel', unit: 'ns', better: 'less' },
  p50Us: { title: 'round trip of one byte, p50', unit: 'µs', better: 'less' },
  p99Us: { title: 'round trip of one byte, p99', unit: 'µs', better: 'less' },
  p999Us: { title: 'round trip of one byte, p99.9', unit: 'µs', better: 'less' },
  copiedStack: { title: 'copied in the stack', unit: 'bytes per byte', better: 'less' },
  copiedEdge: { title: "copied at the program's edge", unit: 'bytes per byte', better: 'less' },
  copiedIpc: { title: 'copied by us at the IPC port', unit: 'bytes per byte', better: 'less' },
  copiedIpcKernel: { title: "copied by the IPC port's socket", unit: 'bytes per byte', better: 'less' },
  copiedKernel: { title: 'copied between the stack and the kernel', unit: 'bytes per byte', better: 'less' },
  copiedUser: { title: 'copied in user space', unit: 'bytes per byte', better: 'less' },
  copiedAfterAll: { title: 'sends that the kernel copied after all', unit: '%', better: 'less' },
  heapBytesPerGb: { title: 'heap allocated', unit: 'bytes per GB', better: 'less' },
  gcPausesPerGb: { title: 'pauses of the garbage collector', unit: 'per GB', better: 'less' },
  gcPauseMaxMs: { title: 'longest pause of the garbage collector', unit: 'ms', better: 'less' },
  syscallsPerMb: { title: 'reads and writes asked of the kernel', unit: 'per MB', better: 'less' },
  nanoseconds: { title: 'time', unit: 'ns', better: 'less' },
  windowPerSecond: { title: 'echoes in a window', unit: 'datagrams/s', better: 'more' },
  pingpongPerSecond: { title: 'echoes in turns', unit: 'datagrams/s', better: 'more' },
  pingpongP50Us: { title: 'round trip p50', unit: 'µs', better: 'less' },
  pingpongP99Us: { title: 'round trip p99', unit: 'µs', better: 'less' },
  pingpongP999Us: { title: 'round trip p99.9', unit: 'µs', better: 'less' },
} as const satisfies Readonly<Record<string, FigureInfo>>

/** Infers from a figure's name whether more or less is better. */
function inferBetter(name: string): Better {
  if (/^(their|heap|lost|SYNs sent)|^busy/.test(name)) return null
  return /[a-z]\/s\b|index|^held|^honest|^% of (its twin|later)/i.test(name) ? 'more' : 'less'
}

export const figureInfo = (figure: string): FigureInfo =>
  (FIGURES as Readonly<Record<string, FigureInfo>>)[figure] ?? {
    title: figure,
    unit: '',
    better: inferBetter(figure),
  }

/** The figure's title with its unit. */
export function figureName(figure: string): string {
  const { title, unit } = figureInfo(figure)
  return unit === '' ? title : `${title}, ${unit}`
}
