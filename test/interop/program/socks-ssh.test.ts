/** `putnext socks`: ssh, and what starts it, reaches an sshd that only a node's own stack leads to. */
import { type ChildProcess, execFile, execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir, userInfo } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { findProgram } from '../../../src/stack/host/privilege.ts'
import { isListening } from '../../../src/stack/host/socket-file.ts'
import { missing, titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'
import { HANG_MS, until } from '../../support/until.ts'

const COMMAND = fileURLToPath(new URL('../../../dist/cli/main.js', import.meta.url))
const PORT = '2222'
const SSHD = findProgram(['sshd'], '/usr/sbin:/usr/local/sbin:/usr/bin')
const reason = [
  missing('shim'),
  existsSync(COMMAND) ? '' : 'dist is not built',
  SSHD === null ? 'there is no sshd' : '',
  ...['ssh', 'scp', 'git', 'ssh-keygen'].map(name =>
    findProgram([name]) === null ? `there is no ${name}` : '',
  ),
  // Only root's sshd needs it, and only its package makes it.
  process.getuid?.() !== 0 || existsSync('/run/sshd') ? '' : 'there is no /run/sshd',
]
  .filter(Boolean)
  .join(', ')

describe.skipIf(reason !== '')(titleWithSkipReason('putnext socks with ssh', reason), () => {
  let directory: string
  let socket: string
  let options: string[]
  const running: ChildProcess[] = []
  const at = (name: string): string => join(directory, name)

  /** A server on the node, where each connection gets an sshd of its own. */
  const serverText = (): string => `
    require('node:net').createServer({ allowHalfOpen: true }, socket => {
      const sshd = require('node:child_process').spawn('${SSHD}', ['-i', '-f', '${at('sshd_config')}'], { stdio: ['pipe', 'pipe', 'ignore'] })
      socket.on('error', () => sshd.kill()).pipe(sshd.stdin.on('error', () => {}))
      sshd.stdout.pipe(socket)
    }).listen(${PORT}, () => console.log('ready'))`

  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), 'putnext-ssh-'))
    socket = at('n1.sock')
    writeFileSync(at('n1.json'), JSON.stringify({ version: 1, name: 'n1' }))
    for (const key of ['host', 'user'])
      execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', at(key)])
    writeFileSync(
      at('sshd_config'),
      `HostKey ${at('host')}\nAuthorizedKeysFile ${at('user.pub')}\nStrictModes no\nUsePAM no\nPermitRootLogin yes\nPidFile none\nSubsystem sftp internal-sftp\n`,
    )
    options = [
      `IdentityFile=${at('user')}`,
      'StrictHostKeyChecking=no',
      'UserKnownHostsFile=/dev/null',
    ].flatMap(option => ['-o', option])
    options.push('-F', '/dev/null', '-q')
    running.push(
      spawn(process.execPath, [COMMAND, 'node', 'run', at('n1.json'), '--control', socket], {
        stdio: 'ignore',
      }),
    )
    await until(() => isListening(socket), 'the node')
    const server = spawn(
      process.execPath,
      [COMMAND, 'run', socket, '--', process.execPath, '-e', serverText()],
      {
        stdio: ['ignore', 'pipe', 'inherit'],
      },
    )
    running.push(server)
    await once(server.stdout!, 'data')
  })

  afterAll(async () => {
    for (const child of running.reverse()) {
      const ended = once(child, 'exit')
      child.kill('SIGINT')
      await ended
    }
    rmSync(directory, { recursive: true, force: true })
  })

  const socks = (words: readonly string[], env: Record<string, string> = {}): Promise<string> =>
    new Promise((resolve, reject) => {
      const settings = { env: { ...process.env, ...env }, timeout: HANG_MS, killSignal: 'SIGKILL' } as const
      execFile(
        process.execPath,
        [COMMAND, 'socks', socket, '--', ...words],
        settings,
        (error, text, errors) => (error === null ? resolve(text) : reject(new Error(errors))),
      )
    })

  it('ssh itself, by its name, by its path and from a script', async () => {
    const words = [...options, '-p', PORT, 'localhost', 'echo', 'there']
    for (const command of [
      ['ssh', ...words],
      [findProgram(['ssh'])!, ...words],
      ['sh', '-c', 'ssh "$@"', 'sh', ...words],
    ])
      expect(await socks(command)).toBe('there\n')
  })

  it('scp and git', async () => {
    const user = userInfo().username
    await socks(['scp', ...options, '-P', PORT, `${user}@localhost:${at('n1.json')}`, at('copy.json')])
    expect(readFileSync(at('copy.json'))).toEqual(readFileSync(at('n1.json')))
    execFileSync('git', ['init', '-q', '--bare', at('there.git')])
    const url = `ssh://${user}@localhost:${PORT}${at('there.git')}`
    await socks(['git', 'clone', '-q', url, at('here')], { GIT_SSH_COMMAND: ['ssh', ...options].join(' ') })
    expect(existsSync(at('here/.git'))).toBe(true)
  })

  it('why it could not connect', async () => {
    await expect(socks(['ssh', ...options, '-p', '9', 'localhost'])).rejects.toThrow(
      'putnext socks: localhost port 9: connection refused',
    )
  })

  it('a program that goes around the node is told of', async () => {
    const said = (...words: string[]): Promise<string> =>
      socks(words).then(
        () => '',
        (error: Error) => error.message,
      )
    expect(await said('node', '-e', 'process.exit(1)')).toContain(`Use: putnext run ${socket} -- COMMAND`)
    expect(await said('false')).toContain('false asked for no connection through n1')
  })
})
