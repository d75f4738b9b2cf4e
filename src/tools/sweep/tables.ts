/**
 * The CSV files of a sweep. Each is written from the runs on disk, with one run in memory at a time. A table is written
 * only if the lab has such results. Text that a spreadsheet would run as a formula gets an apostrophe.
 */
import { createWriteStream } from 'node:fs'
import { rename } from 'node:fs/promises'
import { join } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { StackError } from '../../stack/base/errors.ts'
import { writeError } from '../../stack/host/file/write-file.ts'
import { csvLines } from '../timeline/csv.ts'
import { columnOf, FLOW_FIELDS, type SingleFlows, type SweepRow } from './rows.ts'

/** Number of lines of flows.csv in one write. */
const BATCH = 1_000

async function writeLines(folder: string, name: string, lines: () => Generator<string>): Promise<void> {
  const [path, draft] = [join(folder, name), join(folder, '.results.tmp')]
  try {
    await pipeline(lines, createWriteStream(draft))
    await rename(draft, path)
  } catch (error) {
    throw error instanceof StackError ? error : writeError(path, error)
  }
}

/**
 * @param rows - called twice, since the columns must be known first
 * @param ends - the columns that come before and after all others
 */
export async function writeTable(
  folder: string,
  name: string,
  rows: () => Iterable<SweepRow>,
  [first, last]: readonly [readonly string[], readonly string[]],
): Promise<void> {
  const found = new Set(first)
  for (const row of rows())
    for (const column of Object.keys(row)) if (!last.includes(column)) found.add(column)
  const columns = [...found, ...last]
  await writeLines(folder, name, function* () {
    yield csvLines([columns])
    for (const row of rows()) yield csvLines([columns.map(column => row[column])])
  })
}

/** @param workloads - the flows of each workload, with a row that has its run's variables and seed */
export function writeFlows(
  folder: string,
  variables: readonly string[],
  workloads: Iterable<readonly [SweepRow, SingleFlows]>,
): Promise<void> {
  return writeLines(folder, 'flows.csv', function* () {
    yield csvLines([[...variables, 'seed', 'flow', ...FLOW_FIELDS.map(field => columnOf(field, variables))]])
    for (const [row, { name, each }] of workloads) {
      const start = [...variables.map(variable => row[variable]), row['seed'], name]
      for (let at = 0; at < each.length; at += BATCH)
        yield csvLines(
          each.slice(at, at + BATCH).map(flow => [...start, ...FLOW_FIELDS.map(field => flow[field])]),
        )
    }
  })
}
