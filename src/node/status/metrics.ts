/** A node's metrics, in the text format of Prometheus, version 0.0.4. */

type Labels = Readonly<Record<string, string>>

export interface Sample {
  readonly labels: Labels
  readonly value: number
}

/** All samples of one name. */
export interface MetricFamily {
  /** Metric name, starting with `putnext_`. A counter's name ends in `_total`. */
  readonly name: string
  readonly help: string
  readonly type: 'counter' | 'gauge'
  readonly samples: readonly Sample[]
}

export const one = (value: number): Sample[] => [{ labels: {}, value }]

/** @param value - undefined if the node lacks that part */
export function gauge(
  name: string,
  help: string,
  value: number | boolean | Sample[] | undefined,
): MetricFamily {
  const samples = typeof value === 'object' ? value : value === undefined ? [] : one(Number(value))
  return { name, help, type: 'gauge', samples }
}

const escapeHelp = (text: string): string => text.replace(/\\/g, '\\\\').replace(/\n/g, '\\n')
const escapeValue = (text: string): string => escapeHelp(text).replace(/"/g, '\\"')

function formatSample(name: string, { labels, value }: Sample): string {
  const pairs = Object.entries(labels).map(([key, text]) => `${key}="${escapeValue(text)}"`)
  return `${name}${pairs.length === 0 ? '' : `{${pairs.join(',')}}`} ${formatNumber(value)}`
}

function formatNumber(value: number): string {
  if (Number.isNaN(value)) return 'NaN'
  if (!Number.isFinite(value)) return value > 0 ? '+Inf' : '-Inf'
  return String(value)
}

/** The whole answer of `GET /metrics`: families without samples are left out. */
export function formatMetrics(families: readonly MetricFamily[]): string {
  return families
    .filter(({ samples }) => samples.length > 0)
    .map(
      ({ name, help, type, samples }) =>
        `# HELP ${name} ${escapeHelp(help)}\n# TYPE ${name} ${type}\n${samples
          .map(sample => `${formatSample(name, sample)}\n`)
          .join('')}`,
    )
    .join('')
}
