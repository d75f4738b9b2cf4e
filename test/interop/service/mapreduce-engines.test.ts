/** One job on other engines: a real Slurm cluster, the command for Hadoop Streaming, and a pipe. All give what a sequential run gives, to the byte. */
import { spawnSync } from 'node:child_process'
import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { partitionOf } from '../../../src/features/cluster/service/mapreduce/keys.ts'
import { titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'
import { ROOT } from '../../project/tree.ts'
import { TestCluster } from '../../support/machines/cluster.ts'
import { startSlurm, withoutSlurm } from '../../support/machines/slurm.ts'
import { until } from '../../support/until.ts'
import { MAIN, readerEnvironment } from '../guide/shell.ts'

const REDUCES = 2
const WORDS = join(ROOT, 'docs/examples/mapreduce/words.mjs')
const LINES = join(ROOT, 'docs/examples/mapreduce/lines.mjs')
const TEXT = Array.from(
  { length: 2_000 },
  (_, at) => `the line ${'abcdefg'[at % 7]}x of ${'z'.repeat(at % 29)}, and\n`,
)

/** The lines that a job gives for each output. */
function counted(): string[] {
  const counts = new Map<string, number>()
  for (const word of TEXT.join('').match(/[A-Za-z]+/g)!) counts.set(word, (counts.get(word) ?? 0) + 1)
  const parts = Array.from({ length: REDUCES }, () => '')
  for (const [word, count] of [...counts].toSorted(([a], [b]) => (a < b ? -1 : 1)))
    parts[partitionOf(Buffer.from(word), 0, word.length, REDUCES)] += `${word}\t${count}\n`
  return parts
}

describe.skipIf(!existsSync(MAIN))(
  titleWithSkipReason('a word count on other engines', !existsSync(MAIN) ? 'dist is not built' : ''),
  () => {
    const folder = mkdtempSync(join(tmpdir(), 'putnext-engines-'))
    const env = readerEnvironment(folder)
    const text = join(folder, 'text')
    const shell = (command: string, more: NodeJS.ProcessEnv = {}) =>
      spawnSync('sh', ['-c', command], { cwd: folder, encoding: 'utf8', env: { ...env, ...more } })
    const outputOf = (name: string): string[] => {
      expect(readdirSync(join(folder, name)).toSorted()).toEqual(['_SUCCESS', 'part-00000', 'part-00001'])
      return [0, 1].map(part => readFileSync(join(folder, name, `part-0000${part}`), 'utf8'))
    }
    const job = `--maps 2 --reduces ${REDUCES} --input text`

    beforeAll(() => {
      // Programs of Slurm run as somebody else may see it.
      chmodSync(folder, 0o755)
      writeFileSync(text, TEXT.join(''))
      mkdirSync(join(folder, 'none'))
      const library = join(folder, 'share/hadoop/tools/lib')
      mkdirSync(library, { recursive: true })
      writeFileSync(join(library, 'hadoop-streaming-3.4.1.jar'), '')
      writeFileSync(
        join(folder, 'bin/hadoop'),
        `#!/bin/sh\nexec "${process.execPath}" "${ROOT}/test/support/hadoop.mjs" "$@"\n`,
      )
      chmodSync(join(folder, 'bin/hadoop'), 0o755)
    })
    afterAll(() => rmSync(folder, { recursive: true, force: true }))

    it('in a pipe, beside programs that know nothing of us', () => {
      const sort = 'LC_ALL=C sort'
      const all = counted().join('').split('\n').toSorted()
      const [map, reduce] = [`putnext mapreduce-filter map "${LINES}"`, 'putnext mapreduce-filter reduce sum']
      const ones = `tr -cs A-Za-z '\\n' | sed 's/$/\\t1/'`
      const sums = `awk -F '\\t' '{ n[$1] += $2 } END { for (w in n) print w "\\t" n[w] }'`
      for (const pipe of [
        `${map} | ${sort} | ${reduce}`,
        `${ones} | ${sort} | ${reduce}`,
        `${map} | ${sums}`,
      ])
        expect(shell(`{ ${pipe}; } < text`).stdout.split('\n').toSorted(), pipe).toEqual(all)
      const failed = shell(`printf 'a\\t1\\nb\\tx\\n' | ${reduce}`)
      expect([failed.status, failed.stderr]).toEqual([1, expect.stringContaining('reduce fails at key "b"')])
    })

    it('one key has more values than the heap holds', () => {
      writeFileSync(
        join(folder, 'size.mjs'),
        `export function reduce(key, values, emit) {
        let size = 0
        for (const value of values) size += value.length
        emit(key, size)
      }`,
      )
      const value = 'v'.repeat(997)
      const input = `yes 'k\t${value}' | head -n 100000`
      const told = shell(`${input} | putnext mapreduce-filter reduce size.mjs`, {
        NODE_OPTIONS: '--max-old-space-size=48',
      })
      expect(told).toMatchObject({ stdout: 'k\t99700000\n', status: 0 })
    })

    it.each([
      ['modules', `--map "${WORDS}" --reduce sum --combine`],
      [
        'programs',
        `--map "awk '{ gsub(/[^A-Za-z]+/, \\" \\"); for (i = 1; i <= NF; i++) print \\$i \\"\\t1\\" }'" --reduce sum`,
      ],
    ])('by the command for Hadoop Streaming: %s', (name, steps) => {
      const told = shell(`putnext mapreduce n1 --engine hadoop ${steps} ${job} --output hadoop-${name}`)
      expect(told).toMatchObject({ status: 0 })
      const done = shell(told.stdout, { HADOOP_HOME: folder })
      expect(done, told.stdout).toMatchObject({ status: 0, stderr: '' })
      expect(outputOf(`hadoop-${name}`)).toEqual(counted())
    })

    it('for Hadoop, with its settings, and a folder without files', () => {
      const steps = `--map cat --skip 3 --tries 2 --timeout 90s --maps 2 --reduces ${REDUCES}`
      const told = shell(`putnext mapreduce n1 --engine hadoop ${steps} --input none --output hadoop-none`)
      for (const setting of ['map.maxattempts=2', 'task.timeout=90000', 'map.skip.maxrecords=1'])
        expect(told.stdout).toContain(`-D mapreduce.${setting} `)
      expect(shell(told.stdout, { HADOOP_HOME: folder }), told.stdout).toMatchObject({
        status: 0,
        stderr: '',
      })
      expect(outputOf('hadoop-none')).toEqual(['', ''])
    })

    const reason = withoutSlurm()
    describe.skipIf(reason !== '')(titleWithSkipReason('on a Slurm cluster', reason), () => {
      let cluster: TestCluster
      const onHead = (command: string) =>
        spawnSync('nsenter', cluster.login('root', `cd ${folder}; ${command}`), { encoding: 'utf8' })
      const submit = (steps: string, output: string, input = 'text') =>
        onHead(`putnext mapreduce n1 --engine slurm ${steps} --input ${input} --output ${output}`)

      beforeAll(async () => {
        cluster = await TestCluster.start(1, [folder])
        await startSlurm(cluster)
        const services = '{store: {directory: data}, member: {cluster: c}, mapreduce: true}'
        writeFileSync(join(folder, 'n1.yaml'), `{version: 1, name: n1, services: ${services}}\n`)
        onHead('putnext node run n1.yaml >/dev/null 2>&1 &')
        await until(() => onHead('putnext node status n1').status === 0, 'the node')
      })
      afterAll(() => cluster?.stop())

      it('counts words; a job that fails or hangs there says why', () => {
        expect(
          submit(`--map "${WORDS}" --reduce sum --maps 2 --reduces ${REDUCES}`, 'slurm-words'),
        ).toMatchObject({ status: 0 })
        expect(outputOf('slurm-words')).toEqual(counted())
        writeFileSync(
          join(folder, 'bad.mjs'),
          `export function map(line, emit, { input }) {
          if (line.includes("line bx")) throw new Error("no b")
          while (input === 1);
        }`,
        )
        const failing = '--map bad.mjs --maps 1 --reduces 0 --tries 1 --timeout 3s'
        const failed = submit(failing, 'slurm-bad', 'text --input bad.mjs')
        expect([failed.status, existsSync(join(folder, 'slurm-bad'))]).toEqual([1, false])
        expect(failed.stderr).toMatch(/map 0 fails at byte \d+, "the line bx of z, and": no b/)
        expect(failed.stderr).toMatch(/map 1 fails at byte 0, "export function map.*": no progress for 3 s/)
        expect(submit(`--map cat --reduces ${REDUCES}`, 'slurm-none', 'none')).toMatchObject({ status: 0 })
        expect(outputOf('slurm-none')).toEqual(['', ''])
      })

      const words = `awk '{ gsub(/[^A-Za-z]+/, " "); for (i = 1; i <= NF; i++) print $i "\\t1" }'`
      const sums = `awk -F '\\t' '$1 != k { if (NR > 1) print k "\\t" n; k = $1; n = 0 } { n += $2 } END { if (NR) print k "\\t" n }'`
      const quoted = (text: string): string => `'${text.replaceAll("'", `'\\''`)}'`
      it.each([
        ['with --combine', `--map ${quoted(words)} --reduce ${quoted(sums)} --combine`, true],
        ['with --combiner', `--map ${quoted(words)} --reduce ${quoted(sums)} --combiner sum`, true],
        [
          'a module and a program as combiner',
          `--map "${LINES}" --reduce sum --combiner ${quoted(sums)}`,
          true,
        ],
        ['lines as they are', '--map cat', false],
      ])('gives what our nodes give, to the byte: %s', (name, steps, isCount) => {
        const [there, here] = ['slurm', 'nodes'].map(engine => `${engine}-${name.replaceAll(' ', '-')}`)
        const parts = `--maps 3 --reduces ${REDUCES}`
        expect(submit(`${steps} ${parts}`, there!)).toMatchObject({ status: 0 })
        const own = onHead(`putnext mapreduce n1 ${steps} ${parts} --input text --output ${here}`)
        expect(own).toMatchObject({ status: 0 })
        expect(outputOf(there!)).toEqual(outputOf(here!))
        if (isCount) expect(outputOf(there!)).toEqual(counted())
      })
    })
  },
)
