/**
 * Faults of real nodes in namespaces while clients use the store that they have together: PUTNEXT_CLUSTER_FAULTS times, 8 by default. What the clients
 * were answered has to be linearizable.
 */
import { type ChildProcess, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterAll, describe, expect, it } from 'vitest'
import { Prng } from '../../../src/stack/base/prng.ts'
import { missing, titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'
import { MAIN, readerEnvironment } from '../guide/shell.ts'

const FAULTS = Number(process.env['PUTNEXT_CLUSTER_FAULTS'] ?? 8)
const SEED = Number(process.env['PUTNEXT_SEED'] ?? 20_261)
const NODES = ['n1', 'n2', 'n3']
const LINKS = ['n1--n2', 'n2--n3', 'n3--n1']
const FAULT_MS = 1_500
const REST_MS = 500
const TRIES_MAX = 5
const TIMEOUT_MS = 300_000 + 10_000 * FAULTS
const reason = missing('shim', 'namespaces', 'tun', 'ip') || (existsSync(MAIN) ? '' : 'dist is not built')

const LAB = `version: 1
name: faults
mode: netns
defaults: { node: { services: { store: { directory: data, replicated: true } } } }
nodes: { n1, n2, n3, host: { kind: linux, services: [] } }
links: [n1 -- n2, n2 -- n3, n3 -- n1, host -- n1, host -- n2, host -- n3]
`

interface Told {
  readonly answered: number
  readonly problems: readonly string[]
}

/** Debian's libfaketime gives each node a time of day of its own, which a file changes while it runs. */
const [FAKE_TIME] = readdirSync('/usr/lib', { withFileTypes: true })
  .filter(entry => entry.isDirectory())
  .map(({ name }) => `/usr/lib/${name}/faketime/libfaketime.so.1`)
  .filter(existsSync)
const CLOCK_S_MAX = 100_000

/** What happens to a lab, and what undoes it. */
type Fault = readonly [begin: () => void, end: () => void]

describe.skipIf(reason !== '')(
  titleWithSkipReason('a store of three nodes under real faults', reason),
  () => {
    const directory = mkdtempSync(join(tmpdir(), 'putnext-faults-'))
    const env = readerEnvironment(directory)
    let clients: ChildProcess | null = null

    /** A busy machine may keep a node from answering in time. */
    const lab = (...words: readonly string[]): void => {
      for (let tries = 1; ; tries++) {
        const { status, stderr } = spawnSync(process.execPath, [MAIN, 'lab', ...words], {
          env,
          encoding: 'utf8',
        })
        // An attempt that was given up may have done it.
        if (status === 0 || (tries > 1 && stderr.includes('already'))) return
        expect(tries, `lab ${words.join(' ')}: ${stderr}`).toBeLessThan(TRIES_MAX)
      }
    }
    const pause = (ms: number): Promise<void> => new Promise(resolve => setTimeout(resolve, ms))

    const clockOf = (node: string): string => join(directory, `${node}.clock`)
    const setClock = (node: string, seconds: number): void =>
      writeFileSync(clockOf(node), `${seconds < 0 ? '' : '+'}${seconds}`)

    function start(node: string): void {
      if (FAKE_TIME !== undefined)
        Object.assign(env, {
          ...{ LD_PRELOAD: FAKE_TIME, FAKETIME_TIMESTAMP_FILE: clockOf(node) },
          ...{ FAKETIME_NO_CACHE: '1', FAKETIME_DONT_FAKE_MONOTONIC: '1' },
        })
      lab('fault', 'start', node)
      delete env['LD_PRELOAD']
    }

    /** One hears the other, and not the other way round. */
    function deafness(node: string, to: string): Fault {
      const link = LINKS.find(one => one.includes(node) && one.includes(to))!
      return [
        () => lab('fault', 'impair', link, '--from', to, '--loss', '100%'),
        () => lab('fault', 'clear', link),
      ]
    }

    /** @param count - of faults before: all kinds have their turn */
    function draw(random: Prng, count: number): Fault {
      const node = NODES[random.below(NODES.length)]!
      const other = NODES[(NODES.indexOf(node) + 1 + random.below(2)) % NODES.length]!
      const link = LINKS[random.below(LINKS.length)]!
      const seconds = random.below(2 * CLOCK_S_MAX) - CLOCK_S_MAX
      const fault =
        (...words: readonly string[]) =>
        (): void =>
          lab('fault', ...words)
      const faults: readonly Fault[] = [
        [fault('kill', node), () => start(node)],
        [fault('pause', node), fault('continue', node)],
        [fault('partition', node), fault('heal')],
        [fault('down', link), fault('up', link)],
        [fault('impair', link, '--loss', '30%', '--delay', '30ms'), fault('clear', link)],
        deafness(node, other),
        [() => setClock(node, seconds), () => setClock(node, 0)],
      ]
      return faults[count % faults.length]!
    }

    async function ask(what: 'stop' | 'go on'): Promise<Told> {
      const answer = once(clients!, 'message')
      clients!.send(what)
      const [told] = (await answer) as [Told]
      return told
    }

    afterAll(() => {
      clients?.kill('SIGKILL')
      spawnSync(process.execPath, [MAIN, 'lab', 'down', 'faults'], { env, stdio: 'ignore' })
      rmSync(directory, { recursive: true, force: true })
    })

    it(
      `${FAULTS} faults (seed ${SEED}): every answer fits to one order of all that was done`,
      async () => {
        const random = new Prng(SEED)
        writeFileSync(join(directory, 'faults.yaml'), LAB)
        lab('up', join(directory, 'faults.yaml'))
        for (const node of NODES) {
          setClock(node, 0)
          lab('fault', 'kill', node)
          start(node)
        }
        const program = fileURLToPath(new URL('cluster-faults-clients.mjs', import.meta.url))
        const addresses = ['10.77.1.2', '10.77.2.2', '10.77.3.2']
        const words = ['netns', 'exec', 'faults-host', process.execPath, program, String(SEED), ...addresses]
        clients = spawn('ip', words, { stdio: ['ignore', 'inherit', 'inherit', 'ipc'] })
        let before = 0
        for (let fault = 1; fault <= FAULTS; fault++) {
          const [begin, end] = draw(random, fault)
          begin()
          await pause(random.below(FAULT_MS))
          end()
          await pause(REST_MS)
          if (fault % 20 === 0) console.log(`${fault} faults, ${(await ask('go on')).answered} answers`)
        }
        before = (await ask('go on')).answered
        const { answered, problems } = await ask('stop')
        console.log(`${answered} answers, ${FAULTS} faults`)
        expect(problems).toEqual([])
        expect(before).toBeGreaterThan(FAULTS)
      },
      TIMEOUT_MS,
    )
  },
)
