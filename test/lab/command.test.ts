/** The lab commands as processes: signals, mistakes, exit codes. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { missing, shim, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { HANG_S } from '../support/until.ts'
import { type HostState, hostState, NO_STATE, run, temporaryState } from './host-state.ts'

const CLI = fileURLToPath(new URL('../../dist/cli/main.js', import.meta.url))
const compiled = existsSync(CLI) ? '' : 'dist is not built'
const reason = missing('shim', 'namespaces') || compiled

let state = NO_STATE
const file = (): string => join(state.path, 'lab.yaml')
const write = (text: string): void => writeFileSync(file(), `version: 1\nname: pncmd\n${text}`)

function putnext(...args: string[]): { code: number; text: string } {
  return run('env', [`PUTNEXT_STATE_DIR=${state.path}/s`, process.execPath, CLI, ...args])
}

/** Starts `lab up`, and waits until it says something that matches. */
async function starting(pattern: RegExp, ...args: string[]) {
  const env = { ...process.env, PUTNEXT_STATE_DIR: `${state.path}/s` }
  const child = spawn(process.execPath, [CLI, 'lab', 'up', ...args], {
    stdio: ['ignore', 'ignore', 'pipe'],
    env,
  })
  let said = ''
  child.stderr.on('data', chunk => {
    said += String(chunk)
  })
  const ended = once(child, 'exit') as Promise<[number | null, string | null]>
  while (!pattern.test(said) && child.exitCode === null) await new Promise(resolve => setTimeout(resolve, 5))
  return { child, ended, said: () => said }
}

beforeEach(() => {
  state = temporaryState()
})

describe.skipIf(compiled !== '')(titleWithSkipReason('lab commands: mistakes', compiled), () => {
  afterEach(() => state.remove())

  it('a file that is wrong: exit code 78, every mistake with its line', () => {
    write('nodes:\n  a: {knid: stack}\n  b: {mtu: 1}\n')
    const { code, text } = putnext('lab', 'up', file())
    expect(code).toBe(78)
    expect(text).toContain(`${file()}:4:7: nodes.a.knid: unknown key "knid"; did you mean "kind"?`)
    expect(text).toContain(`${file()}:5:12: nodes.b.mtu`)
  })

  it.each([
    [1, /there is no file/, ['lab', 'up', '/no/such/file.yaml']],
    [1, /there is no lab pncmdx/, ['lab', 'down', 'pncmdx']],
    [1, /no lab that is up has a node n1/, ['lab', 'exec', 'n1', '--', 'true']],
    [2, /there is no fault "brake"/, ['lab', 'fault', 'brake', 'a--b']],
    [2, /a link is missing/, ['lab', 'fault', 'down']],
    [2, /FILE is missing/, ['lab', 'up']],
  ])('exit code %i, %s', (code, message, args) => {
    const ended = putnext(...args)
    expect(ended.code).toBe(code)
    expect(ended.text).toMatch(message)
  })

  it('--mode sim plays the events of the file, and the same seed gives the same trace', () => {
    write('nodes: {a: , b: }\nlinks: [a -- b]\nevents: [at 0s: ping a b every=100ms, at 1s: cut a--b]')
    const run = (seed: number) => {
      const { code, text } = putnext('lab', 'up', '--mode', 'sim', '--seed', `${seed}`, '--json', file())
      expect(code).toBe(0)
      return JSON.parse(text.slice(text.indexOf('{'))).result
    }
    const result = run(1)
    expect(result).toMatchObject({
      seconds: 6,
      traffic: [{ kind: 'ping', from: 'a', to: 'b', sent: 61, answered: 11 }],
    })
    expect(run(1)).toEqual(result)
    expect(run(2).trace).not.toBe(result.trace)
  })

  it('lab new writes a file that comes up, and none over another one', () => {
    const inFolder = (line: string): { code: number; text: string } =>
      run('env', [
        ...['-C', state.path, `PUTNEXT_STATE_DIR=${state.path}/s`, process.execPath, CLI],
        ...line.split(' '),
      ])
    expect(inFolder('lab new office')).toEqual({ code: 0, text: 'office.yaml\n' })
    const { text } = inFolder('lab up --mode sim office.yaml')
    expect(text).toMatch(/^ping b -> c: 6 of 6 answered/m)
    const again = inFolder('lab new office')
    expect(again.code).toBe(1)
    expect(again.text).toContain('--force overwrites it')
  })

  it('--dry-run makes nothing and says what it would make', () => {
    write('nodes: {a: , b: {kind: linux}}\nlinks: [a -- b]')
    const { result } = JSON.parse(putnext('lab', 'up', '--dry-run', '--json', file()).text)
    expect(result).toMatchObject({ name: 'pncmd', namespaces: ['pncmd-a', 'pncmd-b', 'pncmd-fabric'] })
    expect(existsSync(`${state.path}/s`)).toBe(false)
  })

  it('a lab in one process is found by the others, ends with SIGINT, and is pruned after SIGKILL', async () => {
    write('mode: inproc\nnodes: {a: , b: {kind: linux}}\nlinks: [a -- b]')
    const lab = await starting(/is up in this process/, file())
    expect(putnext('lab', 'status').code).toBe(0)
    for (const name of ['10.77.2.2', 'b', 'b.pncmd'])
      expect(putnext('ping', 'pncmd/a', name, '-c', '1', '-W', `${HANG_S}s`)).toMatchObject({ code: 0 })
    expect(putnext('lab', 'ping', 'pncmd').text).toContain('4 of 4 pings answered')
    expect(putnext('lab', 'fault', 'down', 'b--a')).toMatchObject({ code: 0 })
    expect(putnext('lab', 'status').text).toMatch(/a--b +down/)
    expect(putnext('lab', 'up', file())).toMatchObject({ code: 1 })
    lab.child.kill('SIGINT')
    expect(await lab.ended).toEqual([0, null])
    expect(lab.said()).not.toContain('not all of its memory')
    expect(putnext('lab', 'status', '--json').text).toContain('"labs":[]')
    const killed = await starting(/is up in this process/, file())
    killed.child.kill('SIGKILL')
    await killed.ended
    expect(putnext('lab', 'status')).toEqual({
      code: 3,
      text: expect.stringContaining(`pncmd: damaged, its process ${killed.child.pid} has died`),
    })
    expect(putnext('lab', 'prune')).toMatchObject({ code: 0 })
    expect(putnext('lab', 'status', '--json').text).toContain('"labs":[]')
  })
})

describe.skipIf(reason !== '')(titleWithSkipReason('lab commands: interrupted', reason), () => {
  let before: HostState
  beforeEach(() => {
    before = hostState(shim!, 'pncmd', `${state.path}/s`)
    // It never ends by itself, so that there is time to interrupt it.
    write('nodes: {a: {kind: linux, exec: ["sleep 25"]}, b: {kind: linux}}\nlinks: [a -- b]')
  })
  afterEach(() => {
    const after = hostState(shim!, 'pncmd', `${state.path}/s`)
    putnext('lab', 'prune', '--all')
    state.remove()
    expect(after).toEqual(before)
  })

  it('a namespace of another lab is named as that', () => {
    const other = join(state.path, 'other.yaml')
    writeFileSync(other, 'version: 1\nname: pncmd-a\nnodes: {b: {kind: linux}}')
    write('nodes: {a-b: {kind: linux}}')
    expect(putnext('lab', 'up', other).code).toBe(0)
    const { text } = putnext('lab', 'up', file())
    expect(putnext('lab', 'down', 'pncmd-a').code).toBe(0)
    expect(text).toContain('it belongs to the lab pncmd-a')
  })

  it('SIGINT during lab up takes all back: exit code 130', async () => {
    const lab = await starting(/namespaces and/, file())
    lab.child.kill('SIGINT')
    expect(await lab.ended).toEqual([130, null])
    expect(lab.said()).toContain('rolling back')
  })

  it('no process of a lab keeps a lock that lab up has inherited', () => {
    write('nodes: {a: {kind: linux, exec: ["sleep 25 &"]}, b: {}}')
    const lock = join(state.path, 'lock')
    const up = ['env', `PUTNEXT_STATE_DIR=${state.path}/s`, process.execPath, CLI, 'lab', 'up', file()]
    expect(run('bash', ['-c', '(flock 200; "$@") 200>"$0"', lock, ...up])).toMatchObject({ code: 0 })
    const { code } = run('flock', ['--nonblock', lock, 'true'])
    expect([code, putnext('lab', 'down', 'pncmd').code]).toEqual([0, 0])
  })

  it('lab down during lab up: the one goes back, the other finds nothing left to do', async () => {
    const lab = await starting(/namespaces and/, file())
    expect(putnext('lab', 'up', file()).text).toContain('is being brought up')
    expect(putnext('lab', 'prune')).toMatchObject({ code: 0 })
    expect(putnext('lab', 'status', 'pncmd').code).toBe(3)
    expect(putnext('lab', 'down', 'pncmd')).toMatchObject({ code: 0 })
    expect(await lab.ended).toEqual([130, null])
  })
})
