/** Users, files, settings and signals: a program finds in a guest what it would find on the host. */

import { chmodSync, copyFileSync, writeFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { expect, it, onTestFinished, vi } from 'vitest'
import { startNetwork } from '../../src/entry/gateway.ts'
import { describeOutside, type OutsideResult, PUTNEXT, SERVER, USER } from '../support/gateway/outside.ts'

const EXEC = [...PUTNEXT, 'exec', '--']
const pathOf = (name: string): string => fileURLToPath(new URL(name, import.meta.url))
const DOCKER =
  'chown dac_override fowner fsetid kill setgid setuid setpcap net_bind_service net_raw sys_chroot setfcap'
const withOnly = (capabilities: string): string[] => [
  'setpriv',
  '--inh-caps=-all',
  `--bounding-set=-all${capabilities.replace(/(^| )(?=\w)/g, ',+')}`,
]
const LISTEN = `python3 -Sc 'import socket; socket.socket().bind(("", 80)); print("port 80")'`

describeOutside('as on the host', ['python3', 'bash', 'ssh', 'nohup'], outside => {
  /** Runs a script as root with private mounts and a host name of its own. In it, "$@" is the command. */
  const staged = (script: string, ...command: string[]): Promise<OutsideResult> =>
    outside.run('unshare', '-mu', 'sh', '-ec', `umask 022; ${script}`, 'sh', ...command)
  const asUser = (script: string): string[] => outside.asUser(...EXEC, 'sh', '-c', script)

  it("ssh reads root's settings, and refuses or misses the same files as on the host", async () => {
    const host = `mount -t tmpfs -o mode=755 etc /etc; cd /etc; touch resolv.conf; mkdir -p ssh/site.d 'far away' home/.ssh
      echo dev:x:${USER}:${USER}::/etc/home:/bin/sh >passwd
      printf 'include=site.d/*.conf\\nHost loose\\n Include /etc/loose\\n' >ssh/ssh_config
      printf 'Port 2222\\nInclude "/etc/far a*/[n]ex?"\\n' >target; ln -s ../../target ssh/site.d/a.conf
      echo 'User far' >'far away/next'; echo 'HostName mine' >home/.ssh/config
      touch loose secret; chmod 664 loose; chmod 600 secret; ln -s ../../secret ssh/site.d/secret.conf
      "$@"`
    const program = `stat -c '%n %u' /etc/target '/etc/far away/next' /etc/home/.ssh/config /etc/loose /etc/secret
      ssh -GT -F /etc/target x | grep -E '^(port|user) '; ssh -GT x | grep ^port`
    const { stdout, stderr } = await staged(host, ...asUser(program))
    expect(stdout.replaceAll(`${USER}`, 'own').replaceAll('65534', 'nobody').split('\n')).toEqual([
      ...['/etc/target own', '/etc/far away/next own', '/etc/home/.ssh/config own'],
      ...['/etc/loose nobody', '/etc/secret nobody', 'user far', 'port 2222', ''],
    ])
    expect(stderr).toContain('secret.conf')
  })

  it('root in a container keeps its rights over files and users, and gains none', async () => {
    const program = `mkdir theirs; chown 1001:1002 theirs; touch theirs/file; stat -c %u:%g theirs
      setpriv --reuid 42 --regid 43 --groups 44 id -G; grep CapEff /proc/self/status`
    const run = (...prefix: string[]): Promise<OutsideResult> =>
      outside.run(...withOnly(DOCKER), ...prefix, 'sh', '-ec', `${program}; rm -r theirs`)
    const alone = await run()
    expect(alone.stdout).toMatch(/^1001:1002\n43 44\nCapEff/)
    expect(await run(...EXEC)).toEqual(alone)
    expect((await outside.run(...withOnly('dac_override'), ...EXEC, 'true')).stderr).toContain(
      '--cap-add SETFCAP',
    )
  })

  it("has the host's settings, free low ports, and the bytes of arguments and variables", async () => {
    const host = `cd /proc/sys/net; echo 77 >core/somaxconn; echo 40000 40100 >ipv4/ip_local_port_range
      echo 1 >ipv4/tcp_tw_reuse; cd /
      exec "$@" "$(printf 'a\\351')" "$(printf 'a\\350')"`
    const program = `cd /proc/sys/net; cat core/somaxconn ipv4/ip_local_port_range ipv4/tcp_tw_reuse; ${LISTEN}; printf "$0$1$V" | od -An -tx1`
    const command = outside.asUser('sh', '-c', `V=$(printf '\\377') "$@"`, 'sh', ...EXEC, 'sh', '-c', program)
    const { stdout } = await outside.run('unshare', '-n', 'sh', '-ec', host, 'sh', ...command)
    expect(stdout).toBe('77\n40000\t40100\n1\nport 80\n 61 e9 61 e8 ff\n')
  })

  it('listens on low ports where /proc/sys is read-only, and on the name of the machine', async () => {
    const host = `mount --bind -o ro /proc/sys /proc/sys; echo '${SERVER.v4} box.example box db' >hosts; echo multi on >multi
      mount --bind hosts /etc/hosts; [ ! -e /etc/host.conf ] || mount --bind multi /etc/host.conf
      python3 -Sc 'import socket; socket.sethostname("box")'; "$@"`
    const program = `from socket import *
server = create_server((gethostname(), 80))
print(create_connection(("box.example", 80)).getpeername()[0], getfqdn(), gethostbyname("db"))
print(open("/etc/hosts").read().split()[3])`
    const { stdout } = await staged(host, ...outside.asUser(...EXEC, 'python3', '-Sc', program))
    expect(stdout).toBe(`10.0.2.100 box.example ${SERVER.v4}\n${SERVER.v4}\n`)
  })

  it('starts after a change of user, unless the process can change back', async () => {
    const script = `import { startNetwork } from ${JSON.stringify(pathOf('../../dist/gateway/index.js'))}
      import { execFileSync } from 'node:child_process'
      process.setgid(${USER})
      process.seteuid(${USER})
      await startNetwork().catch(error => console.log(error.hint))
      process.seteuid(0)
      process.setuid(${USER})
      const network = await startNetwork()
      console.log((await network.run('id', ['-u'])).stdout.trim())
      const owners = 'for p in $(cat /proc/$0/task/*/children); do echo $(cat /proc/$p/comm; stat -c %u /proc/$p/mem); done'
      console.log(execFileSync('sh', ['-c', owners, String(process.pid)], { encoding: 'utf8' }))
      await network.close()`
    writeFileSync(`${outside.folder}/setuid.mjs`, script)
    const { stdout } = await outside.run(process.execPath, 'setuid.mjs')
    expect(stdout).toMatch(new RegExp(`process.setuid.*\n${USER}\n`))
    // The holder has a copy of memory that was root's.
    expect(stdout).toContain('guest-holder 0\n')
  })

  it.each([
    ['nohup', ['bash', '-c', 'nohup "$@"']],
    ['a parent', ['sh', '-c', 'trap "" HUP; "$@"; exit']],
  ])('ignores a hangup that %s ignores', async (_, starter) => {
    const { stdout } = await outside.runAsUser(
      ...starter,
      'sh',
      ...EXEC,
      'sh',
      '-c',
      'kill -HUP $$; echo alive',
    )
    expect(stdout).toBe('alive\n')
  })

  it('a shell that suspends itself returns the terminal, and gets it back', async () => {
    const { stdout, code } = await outside.runAsUser('python3', pathOf('guest-suspend.py'), ...EXEC)
    expect([stdout, code]).toEqual(['outer inner outer inner outer went-on\n', 0])
  })

  it('says why a set-user-ID program has failed', async () => {
    copyFileSync('/bin/false', `${outside.folder}/false`)
    chmodSync(`${outside.folder}/false`, 0o4755)
    const { stderr, code } = await outside.runAsUser(...EXEC, './false')
    expect([stderr, code]).toEqual([expect.stringContaining('./false cannot change its user'), 1])
  })

  it('refuses fake timers, but not a fake date', async () => {
    onTestFinished(() => void vi.useRealTimers())
    vi.useFakeTimers()
    await expect(startNetwork()).rejects.toThrow('fake timers')
    vi.useRealTimers().useFakeTimers({ toFake: ['Date'] })
    const network = await startNetwork()
    vi.useRealTimers().useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
    await expect(network.run('true')).rejects.toThrow('fake timers')
    await expect(network.close()).rejects.toThrow('fake timers')
    vi.useRealTimers()
    await network.close()
  })
})
