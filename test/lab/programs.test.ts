/** A program belongs to its node: it ends with the node, runs again with it, and the node is unhealthy without it. */
import { execFile } from 'node:child_process'
import { chmodSync, chownSync, existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest'
import { attachToLab, type LabFileInput, type StartedLab, startLab } from '../../src/entry/lab.ts'
import { LabDirectory } from '../../src/lab/state/lab-directory.ts'
import { isAlive, isPaused, recordOf } from '../../src/lab/state/marks.ts'
import { outsidePrograms } from '../../src/lab/state/outside-programs.ts'
import { missing, missingProgram, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { HANG_MS, until } from '../support/until.ts'
import { cacheOfUser } from '../support/user-cache.ts'
import { NO_STATE, run, temporaryState } from './host-state.ts'

const MAIN = fileURLToPath(new URL('../../dist/cli/main.js', import.meta.url))
const ENTRY = new URL('../../dist/lab/index.js', import.meta.url).href
const reason = missing('shim', 'namespaces', 'tun') || missingProgram('socat', 'setsid', 'ss')

const LAB = {
  nodes: { client: {}, stack: {}, host: { kind: 'linux' } },
  links: ['stack -- client', 'client -- host'],
} satisfies LabFileInput
/** It takes a while to listen, so a start that does not wait is noticed. */
const SERVE = 'sleep 0.3; exec socat TCP4-LISTEN:7000,fork,reuseaddr "SYSTEM:echo hello"'
const SERVER = ['sh', '-c', SERVE]
/** Prints the id of a process that has left its parent and its session. */
const DAEMON = ['sh', '-c', '(setsid sleep 1000 & echo "daemon $!" >&2); echo left; exec sleep 1000']
const PATIENT = { readyTimeout: HANG_MS }

let state = NO_STATE
beforeAll(() => {
  state = temporaryState()
  chmodSync(state.path, 0o755)
  vi.stubEnv('PUTNEXT_STATE_DIR', join(state.path, 'state'))
})
afterAll(() => {
  vi.unstubAllEnvs()
  state.remove()
})

const putnext = (...words: string[]) => promisify(execFile)(process.execPath, [MAIN, ...words])
const problems = async (lab: StartedLab): Promise<Record<string, unknown>> =>
  Object.fromEntries(
    (await lab.status()).nodes.flatMap(one => (one.healthy ? [] : [[one.name, one.problem ?? one.state]])),
  )
const daemonIn = (text: string) => recordOf(Number(/daemon (\d+)/.exec(text)![1]))!

async function call(lab: StartedLab, node: string): Promise<string> {
  const on = lab.topology.mode === 'netns' ? 'kernel' : 'stack'
  return (await lab.exec('client', ['socat', '-u', `TCP4:${lab.address(node)}:7000`, '-'], { on })).stdout
}

describe.skipIf(reason !== '').each([
  ['netns', 'stack', 'kernel'],
  ['netns', 'host', 'kernel'],
  ['netns', 'stack', 'stack'],
  ['inproc', 'stack', 'stack'],
] as const)(
  titleWithSkipReason('a program in %s, on a %s, with the TCP of the %s', reason),
  (mode, node, on) => {
    let lab: StartedLab
    beforeAll(async () => {
      lab = await startLab(LAB, { mode })
    })
    // It rejects if a program counts as crashed.
    afterAll(() => lab.close())
    const serve = () => lab.spawn(node, SERVER, { on, ready: 7000, ...PATIENT })

    it('serves as soon as spawn, start, restart or reset has resolved', async () => {
      await using server = await serve()
      expect(await call(lab, node)).toBe('hello\n')
      for (const faults of [
        [`kill ${node}`, 'reset'],
        [`stop ${node}`, `start ${node}`],
        [`power-off ${node}`, 'reset'],
        [`pause ${node}`, `restart ${node}`],
      ]) {
        const { pid } = server
        for (const fault of faults) await lab.fault(fault)
        expect(server.pid).not.toBe(pid)
        expect(await call(lab, node)).toBe('hello\n')
      }
      expect(await problems(lab)).toEqual({})
    })

    it('runs again after a fault from the command line, until it is closed', async () => {
      const server = await serve()
      await putnext('lab', 'fault', 'restart', `${lab.name}/${node}`)
      expect(await call(lab, node)).toBe('hello\n')
      await lab.fault(`kill ${node}`)
      await server.close()
      await lab.fault('reset')
      await expect(call(lab, node)).rejects.toThrow('refused')
      expect(await problems(lab)).toEqual({})
    })

    it('leaves its node unhealthy when it dies, which is a failure only if nobody asked for it', async () => {
      const server = await serve()
      await using bystander = await lab.spawn(node, ['sleep', '1000'], { on })
      const { pid } = bystander
      server.kill('SIGKILL')
      await until(() => recordOf(server.pid) === null)
      expect(await problems(lab)).toEqual({ [node]: expect.stringContaining('socat') })
      await lab.fault('reset')
      await server.close()

      const victim = await serve()
      process.kill(victim.pid, 'SIGKILL')
      await until(() => recordOf(victim.pid) === null)
      expect((await lab.status()).differences).toMatchObject([{ kind: 'failed', target: node }])
      await lab.fault('reset')
      expect(await call(lab, node)).toBe('hello\n')
      expect([await problems(lab), bystander.pid]).toEqual([{}, pid])
      await expect(victim.close()).rejects.toMatchObject({ signal: 'SIGKILL' })
    })

    it('has its daemons frozen and ended with the node', async () => {
      await using program = await lab.spawn(node, DAEMON, { on, ready: 'left', ...PATIENT })
      const daemon = daemonIn(await program.waitForOutput(/daemon \d+\n/))
      await lab.fault(`pause ${node}`)
      await until(() => isPaused(daemon))
      await lab.fault(`kill ${node}`)
      expect(isAlive(daemon)).toBe(false)
      await lab.fault('reset')
    })

    it('cannot start on a node that is paused or has ended', async () => {
      for (const [fault, message] of [
        ['pause', /is paused.*lab fault continue/s],
        ['kill', /does not run.*lab fault start/s],
      ] as const) {
        await lab.fault(`${fault} ${node}`)
        for (const call of [() => lab.exec(node, ['true'], { on }), serve]) {
          const { message: text, hint } = await call().catch(error => error)
          expect(`${text} ${hint}`).toMatch(message)
        }
        if (on === 'kernel')
          await expect(putnext('lab', 'exec', `${lab.name}/${node}`, '--', 'true')).rejects.toThrow(message)
      }
      await lab.fault('reset')
    })

    it('runs as another user', async () => {
      const { stdout } = await lab.exec(node, ['sh', '-c', 'echo $(id -un) $USER'], { on, user: 'nobody' })
      expect(stdout).toBe('nobody nobody\n')
      await expect(lab.exec(node, ['id'], { on, user: 'nobdy' })).rejects.toThrow('no user nobdy')
    })

    const command = on === 'stack' ? ['exec', '--node'] : ['lab', 'exec']
    it(`is hit under "putnext ${command.join(' ')}" too`, async () => {
      const running = putnext(...command, `${lab.name}/${node}`, '--', ...DAEMON)
      const ended = running.catch(error => error)
      onTestFinished(() => void running.child.kill())
      let printed = ''
      for (const pipe of [running.child.stdout!, running.child.stderr!])
        pipe.on('data', text => (printed += text))
      await until(() => printed.includes('left') && /daemon \d+\n/.test(printed))
      const daemon = daemonIn(printed)
      // The command enrols its program just after it has started it.
      const enrolled = () => outsidePrograms(new LabDirectory(lab.name), node)().map(({ pid }) => pid)
      if (on === 'stack') await until(() => enrolled().includes(daemon.pid))
      await lab.fault(`pause ${node}`)
      await until(() => isPaused(daemon))
      await lab.fault(`restart ${node}`)
      expect((await ended).stderr).toContain('has ended, and the program with it')
      expect(isAlive(daemon)).toBe(false)
    })
  },
)

describe.skipIf(reason !== '')(titleWithSkipReason('spawned programs', reason), () => {
  let lab: StartedLab
  beforeAll(async () => {
    lab = await startLab(LAB)
  })
  afterAll(() => lab.close())
  const fileOf = (name: string): string => join(state.path, name)

  it('refuse to be spawned if they do not become ready, and leave nothing', async () => {
    await expect(lab.spawn('host', ['sh', '-c', 'echo no disk; exit 3'], { ready: 7000 })).rejects.toThrow(
      /exit code 3 before it listened on TCP port 7000\nno disk/,
    )
    await expect(
      lab.spawn('host', ['sleep', '1000'], { ready: /up/, readyTimeout: 1 }),
    ).rejects.toMatchObject({
      code: 'ERR_TIMED_OUT',
    })
    for (const options of [{ ready: 0 }, { ready: '' }, { readyTimeout: 5 }, { user: -1 }])
      await expect(lab.spawn('host', ['true'], options)).rejects.toMatchObject({ code: 'ERR_BAD_ARGUMENT' })
    expect(await problems(lab)).toEqual({})
  })

  it('fail the start of their node if they do not become ready again, until a later start succeeds', async () => {
    const script = `[ -e ${fileOf('broken')} ] && { echo damaged; exit 4; }; echo up; exec sleep 1000`
    await using _ = await lab.spawn('stack', ['sh', '-c', script], { ready: 'up', ...PATIENT })
    writeFileSync(fileOf('broken'), '')
    await expect(lab.fault('restart stack')).rejects.toThrow(/exit code 4 before it printed "up"\ndamaged/)
    expect(await problems(lab)).toEqual({ stack: expect.stringContaining('exit code 4') })
    rmSync(fileOf('broken'))
    await lab.fault('reset')
    expect(await problems(lab)).toEqual({})
  })

  it('run once after two resets at the same time', async () => {
    await using _ = await lab.spawn('stack', SERVER, { ready: 7000, ...PATIENT })
    await lab.fault('kill stack')
    await Promise.all([
      lab.fault('reset'),
      putnext('lab', 'fault', 'reset', '--lab', lab.name),
      lab.fault('reset'),
    ])
    expect([await call(lab, 'stack'), await problems(lab)]).toEqual(['hello\n', {}])
  })

  it('run again after a changed file, and after a reset in which another node fails', async () => {
    const bringUp = (value: string) => {
      const exec = [`test ! -e ${fileOf('failing')}`]
      const nodes = {
        bad: { kind: 'linux', exec },
        client: {},
        stack: { exec: ['true'], env: { value } },
        host: { kind: 'linux', env: { value } },
      }
      writeFileSync(
        fileOf('lab.json'),
        JSON.stringify({ version: 1, name: 'changing', links: LAB.links, nodes }),
      )
      return putnext('lab', 'up', '--reconfigure', fileOf('lab.json'))
    }
    await bringUp('one')
    onTestFinished(async () => void (await putnext('lab', 'down', 'changing')))
    await using other = await attachToLab('changing')
    const calls = () => Promise.all(['stack', 'host'].map(node => call(other, node)))
    for (const node of ['stack', 'host']) await other.spawn(node, SERVER, { ready: 7000, ...PATIENT })
    await bringUp('two')
    expect(await calls()).toEqual(['hello\n', 'hello\n'])

    writeFileSync(fileOf('failing'), '')
    for (const node of ['bad', 'stack', 'host']) await other.fault(`kill ${node}`)
    await expect(other.fault('reset')).rejects.toThrow('bad')
    expect(await calls()).toEqual(['hello\n', 'hello\n'])
  })

  it('start again as they were spawned: together, or one after another', async () => {
    const member = (node: string, other: string) => {
      const script = `touch ${fileOf(node)}; until [ -e ${fileOf(other)} ]; do sleep 0.05; done`
      return lab.spawn(node, ['sh', '-c', `${script}; ${SERVE}`], { ready: 7000, ...PATIENT })
    }
    const members = await Promise.all([member('stack', 'host'), member('host', 'stack')])
    const app = await lab.spawn('client', ['sh', '-c', 'socat -u TCP4:host:7000 - && exec sleep 1000'], {
      ready: 'hello',
      ...PATIENT,
    })
    for (const node of ['client', 'stack', 'host']) {
      await lab.fault(`kill ${node}`)
      rmSync(fileOf(node), { force: true })
    }
    await lab.fault('reset')
    expect(app.stdout).toBe('hello\nhello\n')
    for (const program of [app, ...members]) await program.close()
  })

  it('do not run again once they have finished or were killed, unless they are servers', async () => {
    const [done, failed, killed] = await Promise.all(
      ['exit 0', 'exit 1', 'exec sleep 1000'].map(end => lab.spawn('host', ['sh', '-c', `echo ran; ${end}`])),
    )
    await killed!.waitForOutput('ran')
    killed!.kill()
    await using server = await lab.spawn('host', SERVER)
    await server.waitForPort(7000)
    const pids = [done!, failed!, killed!].map(({ pid }) => pid)
    await until(() => pids.every(pid => recordOf(pid) === null))
    expect(await problems(lab)).toEqual({})
    await lab.fault('restart host')
    expect(await call(lab, 'host')).toBe('hello\n')
    expect([done!, failed!, killed!].map(({ pid }) => pid)).toEqual(pids)
    expect(await failed!.wait()).toMatchObject({ exitCode: 1 })
  })

  it('can be watched for new output only, also through a restart', async () => {
    const script = 'trap "echo line 2 of $$." HUP; echo line 1 of $$.; while :; do sleep 0.05; done'
    await using program = await lab.spawn('host', ['sh', '-c', script], { ready: '.', ...PATIENT })
    const next = () =>
      program.waitForOutput(/line .*\./, { onlyNew: true, signal: AbortSignal.timeout(HANG_MS) })
    const second = next()
    program.kill('SIGHUP')
    expect(await second).toBe(`line 2 of ${program.pid}.`)
    const third = next()
    await lab.fault('restart host')
    expect(await third).toBe(`line 1 of ${program.pid}.`)
    expect(await program.waitForOutput(/line .*\./)).toBe(await third)
    expect(program.stdout.match(/line/g)).toHaveLength(3)
  })

  it('run again when a stack that has died is started', async () => {
    await using server = await lab.spawn('stack', SERVER, { on: 'stack', ready: 7000, ...PATIENT })
    const { pid } = server
    process.kill((await lab.status()).nodes.find(({ name }) => name === 'stack')!.pid!, 'SIGKILL')
    await until(async () => 'stack' in (await problems(lab)))
    await lab.fault('reset')
    expect(server.pid).not.toBe(pid)
    expect(await call(lab, 'stack')).toBe('hello\n')
  })
})

describe.skipIf(reason !== '')(titleWithSkipReason('the key exec', reason), () => {
  it.for(['stack', 'linux'] as const)('runs and watches a server on a node of kind %s', async kind => {
    const exec = ['id -un; echo $GREETING', `sh -c '${SERVE}' &`]
    await using lab = await startLab({
      nodes: { client: {}, web: { kind, exec, ready: 7000, user: 'nobody', env: { GREETING: 'good day' } } },
      links: ['client -- web'],
    })
    expect(await call(lab, 'web')).toBe('hello\n')
    expect(await lab.logs('web')).toContain('nobody\ngood day\n')
    await lab.fault('restart web')
    expect(await call(lab, 'web')).toBe('hello\n')

    const { stdout } = await lab.exec('web', ['ss', '-Hltnp', 'sport = 7000'])
    process.kill(Number(/pid=(\d+)/.exec(stdout)![1]), 'SIGKILL')
    await until(async () => 'web' in (await problems(lab)))
    expect(await problems(lab)).toEqual({ web: expect.stringContaining('exit code 137') })
    await lab.fault('reset')
    expect([await call(lab, 'web'), await problems(lab)]).toEqual(['hello\n', {}])
    if (kind === 'stack')
      expect((await lab.exec('web', ['sh', '-c', exec[0]!], { on: 'stack' })).stdout).toBe(
        'nobody\ngood day\n',
      )
  })
})

const noRedis = reason || missingProgram('redis-server', 'redis-cli')

describe.skipIf(noRedis !== '')(titleWithSkipReason('Redis', noRedis), () => {
  it('is missed after an orderly end, also as a daemon, and comes back', async () => {
    const command = ['redis-server', '--protected-mode', 'no', '--appendonly', 'no', '--save', '']
    const exec = [
      `redis-server --protected-mode no --save '' --daemonize yes --pidfile ${join(state.path, 'redis.pid')}`,
    ]
    await using lab = await startLab({
      nodes: { app: {}, daemon: { exec, ready: 6379 }, spawned: {} },
      links: ['daemon -- app', 'app -- spawned'],
    })
    await lab.spawn('spawned', command, { ready: 6379, ...PATIENT })
    const ask = async (node: string, word: string) =>
      (await lab.exec('app', ['redis-cli', '-h', node, word])).stdout
    for (const node of ['daemon', 'spawned']) await ask(node, 'shutdown')
    await until(async () => Object.keys(await problems(lab)).length === 2)
    expect(await problems(lab)).toMatchObject({ daemon: 'no program listens on TCP port 6379' })
    await lab.fault('pause daemon')
    await lab.fault('reset')
    expect([await ask('daemon', 'ping'), await ask('spawned', 'ping')]).toEqual(['PONG\n', 'PONG\n'])
    expect(await problems(lab)).toEqual({})
  })
})

/** Not in any file of users. */
const USER = 41_235
const AS_USER = ['--reuid', String(USER), '--regid', String(USER), '--clear-groups', '--']
const POSTGRES = ['15', '16', '17', '18']
  .map(version => `/usr/lib/postgresql/${version}/bin`)
  .find(existsSync)
const noPostgres = reason || (POSTGRES === undefined ? 'needs PostgreSQL' : '')

describe.skipIf(noPostgres !== '')(
  titleWithSkipReason('PostgreSQL, which refuses to run as root', noPostgres),
  () => {
    it.for(['root', 'a user'])(
      'keeps its data through a crash, in a lab of %s',
      async (account, { skip }) => {
        const isUser = account !== 'root'
        skip(
          isUser && run('setpriv', [...AS_USER, 'unshare', '-Urnm', 'true']).code !== 0,
          'no user namespaces',
        )
        const folder = join(state.path, isUser ? 'user' : 'root')
        mkdirSync(folder)
        chmodSync(folder, 0o777)
        if (isUser) chownSync(folder, USER, USER)
        // A stack needs /dev/net/tun, which a machine may keep from its users.
        const script = `const lab = await (await import('${ENTRY}')).startLab({ nodes: { db: { kind: '${isUser ? 'linux' : 'stack'}' } } })
      const user = 'nobody'
      await lab.exec('db', ['${POSTGRES}/initdb', '--no-sync', '-A', 'trust', 'data'], { user })
      const command = ['${POSTGRES}/postgres', '-D', 'data', '-k', '', '-c', 'fsync=off']
      await lab.spawn('db', command, { user, ready: 'ready to accept', readyTimeout: ${HANG_MS} })
      const sql = text => lab.exec('db', ['${POSTGRES}/psql', '-Atc', text, '-h', '127.0.0.1', 'postgres'], { user })
      await sql('create table t as select 42')
      await lab.fault('kill db')
      await lab.fault('reset')
      process.stdout.write((await sql('select * from t')).stdout)
      await lab.close()`
        const words = [...(isUser ? AS_USER : []), process.execPath, '--input-type=module', '-e', script]
        const env = {
          ...process.env,
          PUTNEXT_STATE_DIR: join(folder, 'state'),
          ...(isUser && { NODE_COMPILE_CACHE: cacheOfUser(USER) }),
        }
        expect((await promisify(execFile)('setpriv', words, { cwd: folder, env })).stdout).toBe('42\n')
      },
    )
  },
)
