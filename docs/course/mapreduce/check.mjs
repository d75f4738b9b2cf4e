import { ok } from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { jobSpec, submitJob, watchJob } from 'putnext/mapreduce'
import { connectStore } from 'putnext/store'
import { withScratchNode } from '../../../dist/course/scratch-node.js'

export const lab = 'lab.yaml'
export const opening = { filter: { kinds: ['job', 'fault', 'finding'] } }

/** Oslo has most of its readings early and Rome late, so map tasks have unequal numbers of each. */
const READINGS = Array.from({ length: 2_000 }, (_, at) => [
  (at * 7) % 2_000 > at ? 'Oslo' : 'Rome',
  Math.floor(at / 50) - 10,
])

/** Runs the job on a real worker, without `combine` and with it. Workers use threads, so this takes real time. */
async function runJobs({ url, map, combine, reduce }) {
  for (const [name, step] of Object.entries({ map, combine, reduce }))
    ok(typeof step === 'function', `the file exports no function ${name}`)
  const services = {
    store: { directory: 'store', segmentBytes: '1MiB' },
    member: { cluster: 'school' },
    mapreduce: { tasks: 1 },
  }
  return withScratchNode({ services }, async (node, directory) => {
    const [file, input] = [join(directory, 'steps.mjs'), join(directory, 'readings')]
    writeFileSync(file, `export * from ${JSON.stringify(url)}`)
    writeFileSync(input, READINGS.map(reading => `${reading}\n`).join(''))
    const store = await connectStore(node, { address: '127.0.0.1' })
    const run = async (name, more) => {
      const output = join(directory, name)
      const job = { map: file, reduce: file, inputs: [input], output, maps: 4, tries: 1, timeoutMs: 10_000 }
      await submitJob(store, 'school', name, jobSpec({ ...job, ...more }))
      let last
      for await (last of watchJob(store, 'school', name));
      ok(last.problem === '', `the job failed: ${last.problem}`)
      const lines = readFileSync(join(output, 'part-00000'), 'utf8').trimEnd().split('\n')
      return { lines: lines.map(line => line.split('\t')), sentBytes: last.progress.shuffledBytes }
    }
    return { plain: await run('plain'), combined: await run('combined', { combine: file }) }
  })
}

const results = new WeakMap()

function resultsOf(exercise) {
  if (!results.has(exercise)) results.set(exercise, runJobs(exercise))
  return results.get(exercise)
}

function checkMeans({ lines }, advice) {
  ok(
    lines.length === 2,
    `the output has ${lines.length} lines, and should have one for Oslo and one for Rome`,
  )
  for (const city of ['Oslo', 'Rome']) {
    const own = READINGS.filter(([name]) => name === city)
    const mean = own.reduce((sum, [, degrees]) => sum + degrees, 0) / own.length
    const got = lines.find(([key]) => key === city)?.[1]
    ok(
      Math.abs(got - mean) < 0.01,
      `${city} has the mean ${mean.toFixed(2)}, and the job says ${got}: ${advice}`,
    )
  }
}

export const checks = {
  'the means are right without combine': async exercise =>
    checkMeans((await resultsOf(exercise)).plain, 'reduce must also read the values of map, which are texts'),

  'the means are right with combine': async exercise =>
    checkMeans((await resultsOf(exercise)).combined, 'a mean of means is wrong unless it knows their counts'),

  // A worker combines again only when its memory is full, so this check calls the functions itself.
  'combine may run on its own output': async ({ map, combine, reduce }) => {
    const emitted = async (step, ...input) => {
      const values = []
      await step(...input, (_, value) => values.push(`${value}`))
      return values
    }
    const [one, two, nine] = await Promise.all([1, 2, 9].map(degrees => emitted(map, `Oslo,${degrees}`)))
    const once = await emitted(combine, 'Oslo', [...one, ...two])
    const [mean] = await emitted(reduce, 'Oslo', await emitted(combine, 'Oslo', [...once, ...nine]))
    ok(Number(mean) === 4, `1, 2 and 9 got the mean ${mean}: combine must read the values that it emits`)
  },

  'combine saves nine tenths of the traffic': async exercise => {
    const { plain, combined } = await resultsOf(exercise)
    ok(
      10 * combined.sentBytes < plain.sentBytes,
      `reduce got ${combined.sentBytes} bytes with combine and ${plain.sentBytes} without: emit one short value for a key`,
    )
  },
}
