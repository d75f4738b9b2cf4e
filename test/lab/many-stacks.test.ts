/** Stacks in shared processes, on segments with routers between them: a dozen, and 1,000 before a release. */
import { spawnSync } from 'node:child_process'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import type { LabStatus } from '../../src/lab/inspect/status.ts'
import { missing, shim, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { MAIN } from '../interop/guide/shell.ts'
import { sized } from '../support/run-size.ts'
import { hostState, NO_STATE, temporaryState } from './host-state.ts'

const LAB = 'pnmany'
const [SEGMENTS, MEMBERS, PAIRS] = [sized(3, 10), sized(4, 100), sized(2, 20)]
const NODES = SEGMENTS * MEMBERS
/** Twice the open files of each of the two processes: 64, 16 for each node with a link and a service, and 3 for a router. */
const FILES = 2 * (64 + (16 * NODES) / 2 + 3 * SEGMENTS)
const NOTHING = { namespaces: [], links: [], processes: [], files: [] }
const TIMEOUT_MS = 900_000
const lacks = missing('shim', 'namespaces', 'tun') || (existsSync(MAIN) ? '' : 'dist is not built')

const limited = (files: number, line: string): string[] => [
  'sh',
  '-c',
  `ulimit -n ${files} && exec "$0" "$1" ${line}`,
  process.execPath,
  MAIN,
]

/** The first member of each segment is its router. */
function labFile(more: object = {}): string {
  const routers = Array.from({ length: SEGMENTS }, (_, i) => 1 + i * MEMBERS)
  const lans = routers.map(first => ({
    segment: `lan${first}`,
    members: Array.from({ length: MEMBERS }, (_, i) => `n${first + i}`),
  }))
  return JSON.stringify({
    version: 1,
    name: LAB,
    shareProcesses: 2,
    nodes: { [`n1..${NODES}`]: { services: { echo: true } } },
    links: [...lans, { segment: 'core', members: routers.map(first => `n${first}`) }],
    ...more,
  })
}

describe.skipIf(lacks !== '')(
  titleWithSkipReason(`${NODES} stacks in shared processes`, lacks),
  { timeout: TIMEOUT_MS },
  () => {
    let folder = NO_STATE
    const state = (): string => join(folder.path, 's')
    const run = (command: readonly string[], input = '') =>
      spawnSync(command[0]!, command.slice(1), {
        cwd: folder.path,
        env: { ...process.env, PUTNEXT_STATE_DIR: state() },
        input,
        encoding: 'utf8',
        maxBuffer: 2 ** 26,
      })
    const putnext = (line: string, input = ''): string => {
      const { status, stdout, stderr } = run([process.execPath, MAIN, ...line.split(' ')], input)
      expect(status, `${line}: ${stderr}${stdout.slice(-2_000)}`).toBe(0)
      return stdout
    }

    beforeAll(() => {
      folder = temporaryState()
      writeFileSync(join(folder.path, 'lab.yaml'), labFile())
    })

    afterAll(() => {
      run([process.execPath, MAIN, 'lab', 'prune', '--all'])
      folder.remove()
    }, TIMEOUT_MS)

    it('are refused before anything is made if the limit of open files is too low', () => {
      const { status, stderr } = run(limited(FILES - 1, 'lab up lab.yaml'))
      expect(stderr).toContain(`a process needs ${FILES} open files, but the limit is ${FILES - 1}`)
      expect(stderr).toContain('or set "shareProcesses: 3"')
      expect(status).toBe(1)
      expect(hostState(shim!, LAB, state())).toEqual(NOTHING)
    })

    it('come up healthy in two processes, with the open files that they ask for', () => {
      expect(run(limited(FILES, 'lab up lab.yaml'))).toMatchObject({ status: 0 })
      const { nodes, verdict }: LabStatus = JSON.parse(putnext(`lab status ${LAB} --json`)).result.labs[0]
      expect(nodes.filter(({ healthy, addresses }) => healthy && addresses.length === 2)).toHaveLength(NODES)
      expect(new Set(nodes.map(({ pid }) => pid)).size).toBe(2)
      expect(verdict?.deviations).toEqual([])
      expect(nodes.filter(({ log }) => / (warn|error) /.test(readFileSync(log, 'utf8')))).toEqual([])
    })

    it('refuse a change that needs more open files, and go on running', () => {
      const change = (more: object, files: number): string => {
        writeFileSync(join(folder.path, 'more.yaml'), labFile(more))
        return run(limited(files, 'lab up --reconfigure more.yaml')).stderr
      }
      const refusal = `open files, but the limit is ${FILES}\n`
      expect(change({ shareProcesses: 1 }, FILES)).toContain(refusal)
      // The running processes keep their limit.
      const grown = change({ nodes: { [`n1..${NODES + 1}`]: { services: { echo: true } } } }, FILES + 32)
      expect(grown).toContain(refusal)
      expect(grown).toContain('start the lab again')
    })

    it('carry TCP between sampled pairs, by name and in both families', () => {
      for (let pair = 0; pair < PAIRS; pair++) {
        const from = 1 + Math.floor(((pair + 0.5) * NODES) / PAIRS)
        const data = `from n${from}\n`.repeat(20_000)
        const family = pair % 2 === 0 ? '' : '-6 '
        const echo = putnext(`nc -w 60s ${family}${LAB}/n${from} n${NODES + 1 - from} 7`, data)
        expect(echo === data, `n${from} got ${echo.length} of ${data.length} bytes back`).toBe(true)
      }
    })

    it('each reach a sample of the others', () => {
      expect(putnext(`lab ping ${LAB} --sample 4`)).toContain(`${8 * NODES} of ${8 * NODES} pings answered`)
    })

    it('go down, and leave nothing behind', () => {
      putnext(`lab down ${LAB}`)
      expect(hostState(shim!, LAB, state())).toEqual(NOTHING)
    })
  },
)
