/** The life of a lab that `startLab` has started: its start, its end, and the deaths of its runner and its keeper. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { chmodSync, chownSync, existsSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest'
import { FEATURES } from '../../src/entry/features.ts'
import { type LabFileInput, parseLab, readLab, startLab, whyNoLab } from '../../src/entry/lab.ts'
import { removeLab } from '../../src/lab/netns/remove.ts'
import { bringUp } from '../../src/lab/netns/up.ts'
import { simulateLab } from '../../src/lab/sim/lab.ts'
import { readJournal, summarize } from '../../src/lab/state/journal.ts'
import { LabDirectory } from '../../src/lab/state/lab-directory.ts'
import { isAlive } from '../../src/lab/state/marks.ts'
import {
  missing,
  missingProgram,
  shim,
  titleWithSkipReason,
} from '../../src/stack/host/testing/requirements.ts'
import { until } from '../support/until.ts'
import { cacheOfUser } from '../support/user-cache.ts'
import { hostState, NO_STATE, run, temporaryState } from './host-state.ts'

const ENTRY = new URL('../../dist/lab/index.js', import.meta.url).href
/** Not in any file of users. */
const USER = 41_234
const AS_USER = ['--reuid', String(USER), '--regid', String(USER), '--clear-groups', '--']

const HOSTS = {
  nodes: { a: { kind: 'linux' }, b: { kind: 'linux' } },
  links: ['a -- b'],
} satisfies LabFileInput
const PAIR = { nodes: { a: {}, b: {} }, links: ['a -- b'] } satisfies LabFileInput
const PINGS = [{ 'at 0s': 'ping a b every=20ms for=100ms' }]
const NOTHING = { namespaces: [], links: [], processes: [], files: [] }

let folder = NO_STATE
const stateOf = (): string => join(folder.path, 'state')
const remainsOf = (lab: string, state = stateOf()) => hostState(shim!, lab, state)
const ownerOf = (lab: string, state = stateOf()) =>
  summarize(readJournal(new LabDirectory(lab, state).journal)).owner!

function written(name: string, text: string): string {
  writeFileSync(join(folder.path, name), text)
  return join(folder.path, name)
}

beforeAll(() => {
  folder = temporaryState()
  chmodSync(folder.path, 0o755)
  vi.stubEnv('PUTNEXT_STATE_DIR', stateOf())
})
afterAll(() => {
  vi.unstubAllEnvs()
  folder.remove()
})

describe('startLab without namespaces', () => {
  it('refuses wrong input before anything starts', async () => {
    // @ts-expect-error: a misspelt key does not compile
    await expect(startLab({ nodes: { a: { servces: ['echo'] } } })).rejects.toThrow(
      /^the lab: nodes.a.servces: /,
    )
    // @ts-expect-error: nor does one of the lab
    await expect(startLab({ ...PAIR, trust: true, lnks: [] })).rejects.toThrow(/lnks/)
    // @ts-expect-error: nor a misspelt option
    await expect(startLab(PAIR, { mod: 'sim' })).rejects.toThrow('no option "mod"')
    // @ts-expect-error: several machines
    await expect(startLab(PAIR, { on: 'slurm' })).rejects.toMatchObject({
      code: 'ERR_NOT_SUPPORTED',
    })
    const withCode = { nodes: { a: { modules: [{ name: 'mine', open() {} }] } } }
    await expect(startLab(withCode as never)).rejects.toThrow('"open" is a function')
  })

  it('holds virtual time until play, which gives the results of the command', async () => {
    const links = '[{ endpoints: [a, b], impair: { delay: 10ms, loss: 20% } }]'
    const events = '[{ at 0s: ping a b every=10ms for=1s }, { at 500ms: cut a--b for=100ms }]'
    const file = written(
      'lossy.yaml',
      `{ version: 1, name: x, nodes: { a: {}, b: {} }, links: ${links}, events: ${events} }`,
    )
    await using lab = await startLab(file, { mode: 'sim', seed: 7 })
    expect((await lab.status()).nodes.map(({ healthy }) => healthy)).toEqual([true, true])
    expect(await lab.play()).toEqual(
      await simulateLab(FEATURES, readLab(file, { mode: 'sim', seed: 7, name: lab.name })),
    )
    await expect(lab.fault('cut a--b')).rejects.toThrow('to its end')
    await expect(lab.push('a', 'null')).rejects.toThrow('to its end')
    expect(await lab.verdict()).toMatchObject({ deviations: [] })
  })

  it('fails at its end for a module that has failed unnoticed, shows its output, and keeps the verdict', async () => {
    const printed = vi.spyOn(process.stdout, 'write').mockReturnValue(true)
    onTestFinished(() => printed.mockRestore())
    const put = "put() { console.log('a packet'); throw new Error('broken') }"
    written(
      'bad.mjs',
      `export default { name: 'bad', hiwat: 9, lowat: 1, open() {}, close() {}, read: { ${put} }, write: { ${put} } }`,
    )
    const nodes = { a: { modules: ['./bad.mjs'] }, b: {} }
    await using lab = await startLab({ ...PAIR, nodes }, { mode: 'sim', directory: folder.path })
    await lab.fault('ping a b for=1s')
    await expect(lab.close()).rejects.toMatchObject({ code: 'ERR_MODULE_FAULT' })
    expect((await lab.verdict()).deviations).toMatchObject([{ kind: 'code', node: 'a' }])
    await until(() => printed.mock.calls.some(([text]) => `${text}`.includes('a packet')), 'its output')
    await expect(lab.status()).rejects.toMatchObject({ code: 'ERR_STREAM_CLOSED' })
  })

  it('plays in one process, and keeps the folders that the lab names', async () => {
    const a = { services: { store: { directory: 'data' } } }
    await using lab = await startLab(
      { ...PAIR, nodes: { a, b: {} } },
      { mode: 'inproc', directory: folder.path },
    )
    expect(readdirSync(join(folder.path, 'data'))).toEqual([`a.${lab.name}`])
    const stop = new AbortController()
    await expect(lab.play([{ 'at 0s': 'clock a speed=2' }])).rejects.toMatchObject({
      code: 'ERR_NOT_SUPPORTED',
    })
    expect((await lab.play(PINGS)).traffic[0]!.answered).toBeGreaterThan(0)
    const endless = lab.play([{ 'at 1000s': 'cut a--b' }], stop)
    stop.abort(new Error('enough'))
    await expect(endless).rejects.toThrow('enough')
    expect(() => lab.kernelAddress('a')).toThrow('there is no kernelAddress')
    await lab.close()
    expect([readdirSync(join(folder.path, 'data')), readdirSync(stateOf())]).toEqual([[`a.${lab.name}`], []])
    expect(readdirSync(join(folder.path, 'data', `a.${lab.name}`))).not.toEqual([])
  })
})

const reason = missing('shim', 'namespaces', 'tun') || missingProgram('setpriv', 'unshare')

describe.skipIf(reason !== '')(titleWithSkipReason('startLab in namespaces', reason), () => {
  it('starts four separate labs from one file', async () => {
    expect(await whyNoLab()).toBeNull()
    const file = written('web.yaml', JSON.stringify({ version: 1, name: 'web', ...HOSTS }))
    const labs = await Promise.all([1, 2, 3, 4].map(() => startLab(file)))
    try {
      await labs[0]!.fault('down a--b')
      const states = await Promise.all(labs.map(async lab => (await lab.status()).links[0]!.state))
      expect(states).toEqual(['down', 'up', 'up', 'up'])
      expect(() => labs[1]!.kernelAddress('b')).toThrow(
        expect.objectContaining({ hint: "write address('b')" }),
      )
    } finally {
      await Promise.all(labs.flatMap(lab => [lab.close(), lab.close()]))
    }
    for (const { name } of labs) expect(remainsOf(name)).toEqual(NOTHING)
  })

  it('warns of results that would mislead, and keeps its time limits under fake timers', async () => {
    const warned = vi.spyOn(process, 'emitWarning').mockImplementation(() => {})
    vi.useFakeTimers()
    try {
      const nodes = { ...HOSTS.nodes, r: { modules: ['null'] } }
      await using lab = await startLab({ nodes, links: ['a -- r', 'r -- b'] })
      await lab.push('r', 'null')
      const { streams } = await (await lab.control('r')).plumbing()
      expect(streams.flatMap(({ instances }) => instances.map(({ label }) => label))).toContain('null#2')

      // The last is the address of r on its other link.
      const filters = [
        'src host r',
        'ip dst (a or b)',
        `host ${lab.topology.links[0]!.ends[1]!.addresses[0]!.split('/')[0]}`,
      ]
      const captures = await Promise.all(filters.map(one => lab.capture('r', { filter: `udp and ${one}` })))
      await lab.exec('r', ['bash', '-c', `echo >/dev/udp/${lab.address('b')}/9`])
      const packets = await Promise.all(captures.map(capture => capture.stop()))
      expect(packets.map(({ length }) => length)).toEqual([1, 1, 0])
      await expect(lab.capture('r', { filter: 'host c' })).rejects.toThrow('nor a node of the lab')

      await (await lab.spawn('a', ['head', '-c', '17M', '/dev/zero'])).wait()
      expect(warned.mock.calls.map(([text]) => text)).toEqual(
        expect.arrayContaining([
          expect.stringMatching(/^no packet matched.* write "host r"$/),
          expect.stringContaining('its oldest output is lost'),
        ]),
      )
      await expect(lab.exec('a', ['sleep', '1000'], { timeout: 1 })).rejects.toThrow('still ran after')
    } finally {
      vi.useRealTimers()
      warned.mockRestore()
    }
  })

  it('leaves nothing of a start that fails or is aborted', async () => {
    const failing = {
      nodes: { a: { kind: 'linux', exec: ['echo $((6 * 7)) is wrong; exit 3'] } },
    } satisfies LabFileInput
    await expect(startLab(failing, { name: 'pnfail' })).rejects.toThrow('42 is wrong')
    expect(remainsOf('pnfail')).toEqual(NOTHING)
    const [stop, begun] = [new AbortController(), join(folder.path, 'begun')]
    const slow = {
      nodes: { a: { kind: 'linux', exec: [`touch ${begun}; sleep 1000`] } },
    } satisfies LabFileInput
    const start = startLab(slow, { name: 'pnfail', signal: stop.signal })
    await until(() => existsSync(begun))
    stop.abort(new Error('enough'))
    await expect(start).rejects.toThrow('enough')
    expect(remainsOf('pnfail')).toEqual(NOTHING)
  })

  it('reports the death of its keeper, and removes the lab', async () => {
    const lab = await startLab(HOSTS)
    const playing = lab.play([{ 'at 1000s': 'cut a--b' }])
    process.kill(ownerOf(lab.name).pid, 'SIGKILL')
    await expect(playing).rejects.toThrow('has ended with signal SIGKILL')
    await expect(lab.verdict()).rejects.toMatchObject({ code: 'ERR_HANGUP' })
    await expect(lab.close()).rejects.toMatchObject({ code: 'ERR_HANGUP' })
    expect(remainsOf(lab.name)).toEqual(NOTHING)
  })

  it('does not adopt or remove a lab that bringUp has started', async () => {
    const text = JSON.stringify({ version: 1, name: 'pntaken', ...HOSTS })
    expect(await bringUp(FEATURES, parseLab('taken.yaml', text))).toBe('up')
    try {
      await expect(startLab(JSON.parse(text), { name: 'pntaken' })).rejects.toMatchObject({
        code: 'ERR_ALREADY',
      })
      expect(remainsOf('pntaken').namespaces).toContain('pntaken-a')
    } finally {
      await removeLab(FEATURES, new LabDirectory('pntaken'), shim)
    }
  })

  it.for([
    ['root', 'is killed with its group'],
    ['a user', 'is killed with its group'],
    ['a user', 'forgets it'],
  ])('removes the lab if a runner of %s %s', async ([account, end], { skip }) => {
    const isUser = account !== 'root'
    skip(isUser && run('setpriv', [...AS_USER, 'unshare', '-Urnm', 'true']).code !== 0, 'no user namespaces')
    const state = isUser ? join(folder.path, 'user') : stateOf()
    mkdirSync(state, { recursive: true, mode: 0o700 })
    if (isUser) chownSync(state, USER, USER)
    const file = { ...HOSTS, nodes: { ...HOSTS.nodes, a: { kind: 'linux', exec: ['sleep 1000 &'] } } }
    const script = `const lab = await (await import('${ENTRY}')).startLab(${JSON.stringify(file)})
      await lab.fault('cut a--b')
      process.stdout.write(lab.name)
      process.stdin.resume()`
    const words = [...(isUser ? AS_USER : []), process.execPath, '--input-type=module', '-e', script]
    const env = {
      ...process.env,
      PUTNEXT_STATE_DIR: state,
      ...(isUser && { NODE_COMPILE_CACHE: cacheOfUser(USER) }),
    }
    const runner = spawn('setpriv', words, {
      cwd: folder.path,
      env,
      detached: true,
      stdio: ['pipe', 'pipe', 'inherit'],
    })
    const exited = once(runner, 'exit')
    try {
      const name = String(await once(runner.stdout, 'data'))
      const keeper = ownerOf(name, state)
      expect(remainsOf(name, state).processes).not.toEqual([])
      if (end === 'forgets it') runner.stdin.end()
      else process.kill(-runner.pid!, 'SIGKILL')
      expect(await exited).toEqual(end === 'forgets it' ? [0, null] : [null, 'SIGKILL'])
      await until(() => !isAlive(keeper))
      expect(remainsOf(name, state)).toEqual(NOTHING)
    } finally {
      runner.kill('SIGKILL')
    }
  })
})
