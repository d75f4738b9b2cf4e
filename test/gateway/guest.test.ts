/** The guest's namespaces and programs: as root in this process, and as an ordinary user through the command. */

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import {
  closeSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  writeFileSync,
} from 'node:fs'
import { fileURLToPath } from 'node:url'
import { expect, it, onTestFinished } from 'vitest'
import { type Guest, type GuestOptions, openGuest } from '../../src/stack/host/guest/guest.ts'
import { descendantsOf, statFields } from '../../src/stack/host/process/processes.ts'
import { eventually } from '../support/eventually.ts'
import {
  describeOutside,
  type Outside,
  type OutsideResult,
  PUTNEXT,
  USER,
} from '../support/gateway/outside.ts'

const EXEC = [...PUTNEXT, 'exec', '--']
const python = (name: string): string[] => ['python3', fileURLToPath(new URL(name, import.meta.url))]
const isRunning = (pid: number): boolean => (statFields(pid)?.[0] ?? 'Z') !== 'Z'

function guestWith(options?: GuestOptions): Guest {
  const guest = openGuest(options)
  onTestFinished(() => guest.close().then(() => closeSync(guest.descriptor)))
  return guest
}

async function output(guest: Guest, script: string): Promise<string> {
  return (await guest.spawn('sh', ['-c', script], { stdio: 'pipe' }).stdout!.toArray()).join('')
}

/** Runs a script as root with private mounts. In it, "$@" runs the command as the user. */
const staged = (outside: Outside, script: string, ...command: string[]): Promise<OutsideResult> =>
  outside.run('unshare', '-m', 'sh', '-ec', script, 'sh', ...outside.asUser(...command))

describeOutside('a guest', [], outside => {
  it.each([
    ['with', ['10.9.0.0/24', 'fd09::/64'], 'fe80::1/64'],
    ['without', ['10.9.0.0/24'], '10.9.0.100/32'],
  ])(
    '%s IPv6, has a second link for Chromium, which adds no route or address to choose',
    async (_, subnets, own) => {
      const guest = guestWith({ subnets })
      expect(await output(guest, 'ip address show unused0')).toMatch(
        new RegExp(`LOWER_UP.*inet6? ${own} `, 's'),
      )
      const ways = 'ip -4 route; ip route get 224.0.0.251 from 10.9.0.100; ip route get 255.255.255.255'
      const ways6 = subnets.length > 1 ? '; ip -6 route; ip route get ff02::fb' : ''
      const routes = await output(guest, ways + ways6)
      expect([...new Set(routes.match(/dev \w+/g))]).toEqual(['dev tun0'])
      const listed = await output(guest, 'ip -4 address')
      expect([...new Set(listed.match(/(?<=inet )[\d.]+/g))]).toEqual(['127.0.0.1', '10.9.0.100'])
    },
  )

  it('has its addresses at once, and sends nothing by itself', async () => {
    const guest = guestWith({ subnets: ['10.9.0.0/24', 'fd09::/64'], mtu: 4_000 })
    expect(await output(guest, 'ip address show -tentative; ls /sys/class/net')).toMatch(
      /LOOPBACK,UP.*mtu 4000.*10.9.0.100\/24.*fd09::100\/64.*\nlo\ntun0\nunused0\n$/s,
    )
    expect(guest.hasSent()).toBe(false)
    await output(guest, 'bash -c "echo >/dev/udp/2001:db8::1/9"')
    expect(guest.hasSent()).toBe(true)
  })

  it('gives a program pipes, a directory and variables, and reports its end', async () => {
    const guest = guestWith()
    const program = guest.spawn('sh', ['-c', 'echo $(cat /dev/stdin) $PWD $A$HOME >/dev/stderr; exit 7'], {
      stdio: 'pipe',
      cwd: '/usr',
      env: { A: 'ä' },
    })
    program.stdin!.end('in')
    expect((await program.stderr!.toArray()).join('')).toBe('in /usr ä\n')
    expect(await program.exited).toEqual({ status: 7, signal: null, shellCode: 7 })
    const sleeper = guest.spawn('sleep', ['600'])
    sleeper.kill()
    expect(await sleeper.exited).toEqual({ status: null, signal: 'SIGTERM', shellCode: 143 })
  })

  it('explains a failed start, and leaks no descriptor', async () => {
    const guest = guestWith()
    const before = readdirSync('/proc/self/fd').length
    writeFileSync(`${outside.folder}/crlf`, '#!/bin/sh\r\n', { mode: 0o755 })
    for (const [command, exitCode, text] of [
      ['no-such-program', 127, 'command not found'],
      [`${outside.folder}/crlf`, 127, 'interpreter'],
      ['/etc/passwd', 126, 'permission denied'],
    ] as const)
      expect(() => guest.spawn(command, [], { stdio: 'pipe' })).toThrow(
        expect.objectContaining({ exitCode, message: expect.stringContaining(text) }),
      )
    expect(() => guest.spawn('true', [], { cwd: '/nowhere' })).toThrow('change to /nowhere')
    expect(() => guest.spawn('true', ['a\0b'])).toThrow('zero byte')
    expect(() => openGuest({ mtu: 1 })).toThrow('mtu')
    await eventually(() => readdirSync('/proc/self/fd').length).toBeLessThanOrEqual(before)
  })

  it('sees private texts in place of files, also after the host has replaced one', async () => {
    const [file, next] = [`${outside.folder}/covered`, `${outside.folder}/next`]
    for (const path of [file, next]) writeFileSync(path, 'host')
    const guest = guestWith({ files: { [file]: '100% guest' } })
    expect(await output(guest, `echo more >>${file}; cat ${file}`)).toBe('100% guest')
    renameSync(next, file)
    await eventually(() => output(guest, `cat ${file}`)).toBe('100% guest')
    expect(readFileSync(file, 'utf8')).toBe('host')
    expect(() => openGuest({ files: { [next]: '' } })).toThrow('ENOENT')
  })

  it('ends daemons and removes temporary files when it is closed', async () => {
    const folder = `${outside.folder}/temporary`
    mkdirSync(`${folder}/inner`, { recursive: true })
    const guest = guestWith({ temporary: [folder] })
    const pid = Number(await output(guest, 'setsid unshare -nm sleep 600 >/dev/null & echo $!'))
    expect([isRunning(pid), existsSync(folder)]).toEqual([true, true])
    await guest.close()
    expect([isRunning(pid), existsSync(folder)]).toEqual([false, false])
    expect(() => guest.spawn('true')).toThrow('closed')
  })
})

describeOutside("an ordinary user's program", ['python3', 'bash'], outside => {
  it('keeps its user, and inherits no capability, signal state or descriptor', async () => {
    const { stdout } = await outside.runAsUser(
      ...EXEC,
      'cat',
      '/proc/self/status',
      '/proc/sys/net/ipv4/ping_group_range',
    )
    expect(stdout.match(/^(Sig(Blk|Ign)|Cap(Inh|Prm|Eff|Amb)):\t0+$/gm)).toHaveLength(6)
    for (const start of ['Uid:\t', 'Gid:\t', '\n']) expect(stdout).toContain(`${start}${USER}\t${USER}`)
    expect(
      await staged(
        outside,
        'exec bash -c \'exec "$@" 40</dev/null\' - "$@"',
        ...EXEC,
        'sh',
        '-c',
        'ls /proc/$$/fd; kill -PIPE $$',
      ),
    ).toMatchObject({ stdout: '0\n1\n2\n', code: null })
  })

  it('keeps the terminal, and gets each signal once', async () => {
    const { stdout, code } = await outside.runAsUser(...python('guest-terminal.py'), ...EXEC)
    expect(stdout.match(/(?<=<)\w+/g)?.join(' ')).toBe('ready SIGWINCH SIGINT SIGCONT SIGCONT typed')
    expect(code).toBe(0)
  })

  it.each(['the command', 'its group', 'the program'])('leaves nothing after SIGKILL to %s', async target => {
    const script = 'trap "echo $$" USR2; (setsid sleep 600 &); sleep 600 & echo; wait; wait'
    const [file, ...args] = outside.asUser(...EXEC, 'sh', '-c', script)
    const child = spawn(file, args, { cwd: outside.folder, detached: true })
    await once(child.stdout, 'data')
    child.kill('SIGUSR2')
    const program = Number(`${await once(child.stdout, 'data')}`)
    const family = descendantsOf(child.pid!)
    expect(family.length).toBeGreaterThanOrEqual(5)
    expect(readFileSync(`/proc/${statFields(program)![1]}/cmdline`, 'utf8')).toMatch(/^guest-keeper\0+$/)
    process.kill(
      target === 'the program' ? program : target === 'its group' ? -child.pid! : child.pid!,
      'SIGKILL',
    )
    expect(await once(child, 'exit')).toEqual([null, 'SIGKILL'])
    await eventually(() => family.filter(isRunning)).toEqual([])
  })
})

describeOutside("a guest's files for names", [], outside => {
  const HOST = `umask 022; mount -t tmpfs -o mode=755 etc /etc; mount -t tmpfs run /var/run
    mkdir /var/run/nscd /etc/folder; touch /var/run/nscd/socket; echo kept >/etc/folder/file; ln -s folder/file /etc/link
    printf 'passwd: files\\nhosts: mdns4 resolve [!UNAVAIL=return] dns\\n' >/etc/nsswitch.conf
    printf 'nameserver 127.0.0.53\\nsearch corp.example\\noptions ndots:2\\n' >/etc/stub`

  it.each([
    ['a symbolic link', 'ln -s stub /etc/resolv.conf', /search corp.example\noptions ndots:2/],
    ['a dangling link', 'ln -s /run/gone/file /etc/resolv.conf', /^/],
    ['missing', ':', /^/],
  ])('lead to the gateway if resolv.conf is %s', async (_, make, kept) => {
    const show = 'cd /etc; cat resolv.conf nsswitch.conf link; ls /var/run/nscd'
    const { stdout, stderr } = await staged(outside, `${HOST}; ${make}; "$@"`, ...EXEC, 'sh', '-c', show)
    expect(stdout + stderr).toMatch(/^nameserver 10.0.2.2\n.*passwd: files\nhosts: files dns\nkept\n$/s)
    expect(stdout).toMatch(kept)
  })

  it('come back after the host has replaced resolv.conf', async () => {
    const host = `${HOST}; touch /etc/resolv.conf; "$@" | { read _; mv /etc/stub /etc/resolv.conf; touch /etc/moved; cat - /etc/resolv.conf; }`
    const program = 'echo; until [ -e /etc/moved ] && grep 10.0.2.2 /etc/resolv.conf; do sleep 0.01; done'
    const { stdout } = await staged(outside, host, ...EXEC, 'timeout', '30', 'sh', '-c', program)
    expect(stdout).toMatch(/^nameserver 10.0.2.2\nnameserver 127.0.0.53\n/)
  })
})

describeOutside('where a guest is barred', ['python3'], outside => {
  const without = (call: string): string[] => [...python('guest-seccomp.py'), call]
  // Only some kernels have these settings, and they hold for the whole machine. So the file is staged, and the same
  // step is made to fail in another way.
  const setting = (name: string, value: number): string =>
    `mount -t tmpfs staged /proc/sys/kernel; echo ${value} >/proc/sys/kernel/${name}`
  const limit = 'echo 0 >/proc/sys/user/max_user_namespaces; exec setpriv --bounding-set -all "$@"'

  it.each([
    ['a missing device', 'mount -t tmpfs none /dev/net', [], '--device /dev/net/tun'],
    [
      "the device's mode",
      'mount -t tmpfs none /dev/net; mknod -m 600 /dev/net/tun c 10 200',
      [],
      'chmod 666',
    ],
    ['seccomp', ':', without('unshare'), 'seccomp=unconfined'],
    ['the limit', ':', ['unshare', '-Ur', 'sh', '-c', limit, 'sh'], 'user.max_user_namespaces=15000'],
    [
      "Debian's setting",
      setting('unprivileged_userns_clone', 0),
      ['unshare', '--map-user=1'],
      'userns_clone=1',
    ],
    ['AppArmor', setting('apparmor_restrict_unprivileged_userns', 1), without('mount'), 'apparmor_parser'],
  ])('the error has the remedy for %s', async (_, stage, wrapper, remedy) => {
    const { code, stdout, stderr } = await staged(
      outside,
      `${stage}; "$@"`,
      ...wrapper,
      ...EXEC,
      'echo',
      'ran',
    )
    expect(stderr).toContain(remedy)
    expect([code === 0, stdout]).toEqual([false, ''])
  })

  it('doctor tries it, and has the remedy too', async () => {
    const { stdout } = await outside.runAsUser(...without('unshare'), ...PUTNEXT, 'doctor')
    expect(stdout).toMatch(/optional +user namespaces.*optional +exec .*seccomp filter.*seccomp=unconfined/s)
  })

  it('another system is refused by name', () => {
    Object.defineProperty(process, 'platform', { value: 'darwin' })
    onTestFinished(() => void Object.defineProperty(process, 'platform', { value: 'linux' }))
    expect(openGuest).toThrow('needs Linux, not darwin')
  })
})
