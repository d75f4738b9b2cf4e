/** WireGuard links against the Linux kernel's own, in QEMU, before a release. `scripts/install-peers --release` installs both. */
import { execFile, execFileSync } from 'node:child_process'
import { copyFileSync, existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { expect, it, onTestFinished } from 'vitest'
import { checkNodeConfig, Node } from '../../src/entry/node.ts'
import type { WireguardLink } from '../../src/stack/driver/wireguard/driver.ts'
import { findProgram } from '../../src/stack/host/privilege.ts'
import { missing, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { confText, peerSection, privateKeyOf } from '../support/driver/wireguard.ts'
import { releaseOnly } from '../support/run-size.ts'

const LIMIT_MS = 600_000
const PSK = `PresharedKey = ${privateKeyOf(7)}`
const root = fileURLToPath(new URL('../../build/peers/kernel', import.meta.url))
const boot = join(root, 'boot')
const kernel = (existsSync(boot) ? readdirSync(boot) : []).findLast(name => /^vmlinuz-.*amd64$/.test(name))
const tools = ['qemu-system-x86_64', 'busybox', 'cpio', 'modprobe', 'wg'].filter(
  name => findProgram([name]) === null,
)
const reason = [
  releaseOnly(),
  missing('shim', 'namespaces', 'tun', 'ip'),
  ...tools.map(name => `no ${name}`),
  kernel === undefined || process.arch !== 'x64' ? `no kernel for x64 in ${boot}` : '',
]
  .filter(Boolean)
  .join(', ')

/** Packs busybox, wg with its libraries, and the kernel's modules. Its arguments are the kernel's root and release. */
const PACK = `
cd guest; mkdir bin dev proc
for file in $(command -v busybox) $(command -v wg); do
  cp $file bin; for library in $(ldd $file 2>/dev/null | grep -o '/[^ ]*'); do cp -L --parents $library .; done
done
{
  echo '#!/bin/busybox sh'
  echo '/bin/busybox --install -s /bin; mount -t proc proc /proc; mount -t devtmpfs dev /dev'
  modprobe -a -d "$0" -S "$1" --show-depends virtio_pci virtio_net wireguard | awk '$1 == "insmod" && !seen[$2]++ { print $2 }' |
    while read -r file; do cp "$file" .; echo "insmod /$(basename "$file")"; done
  echo 'sh /guest.sh; poweroff -f'
} >init
chmod +x init; find . | cpio --quiet --create --format newc >../initrd`

it.skipIf(reason !== '')(
  titleWithSkipReason(
    "WireGuard with the kernel's: both roles, both families, roaming, new sessions",
    reason,
  ),
  async () => {
    const directory = mkdtempSync(join(tmpdir(), 'putnext-wg-'))
    const tap = `wgk${process.pid}`
    const sh = (script: string, ...args: string[]): unknown =>
      execFileSync('sh', ['-ec', script, ...args], { cwd: directory })
    onTestFinished(() => rmSync(directory, { recursive: true, force: true }))
    mkdirSync(join(directory, 'guest'))
    copyFileSync(new URL('../vm/wireguard-guest.sh', import.meta.url), join(directory, 'guest/guest.sh'))
    const own = ['[Interface]', `PrivateKey = ${privateKeyOf(2)}`, 'ListenPort = 51820']
    writeFileSync(
      join(directory, 'guest/wg0.conf'),
      [...own, peerSection(1, 'Endpoint = 10.73.1.1:51821'), peerSection(3, PSK)].join('\n'),
    )
    sh(PACK, root, kernel!.slice('vmlinuz-'.length))
    sh(`ip tuntap add ${tap} mode tap; ip address add 10.73.1.1/24 dev ${tap}; ip link set ${tap} up`)
    onTestFinished(() => void execFileSync('ip', ['link', 'delete', tap]))

    const start = async (n: number, options: { shim?: null }, ...more: string[]): Promise<WireguardLink> => {
      writeFileSync(
        join(directory, `${n}.conf`),
        confText(n, `ListenPort = 5182${n}`, peerSection(2, ...more)),
      )
      const links = [{ name: 'wg0', driver: 'wireguard', file: `${n}.conf` }]
      const config = checkNodeConfig({ version: 1, name: `n${n}`, links, services: { echo: true } })
      const node = await Node.start(config, { directory, ...options })
      onTestFinished(async () => void (await node.close()))
      return node.links.get('wg0')!.stream.bottom.state as WireguardLink
    }
    const links = [
      await start(1, {}),
      await start(3, { shim: null }, 'Endpoint = 10.73.1.2:51820', 'PersistentKeepalive = 5', PSK),
    ]

    const { stdout } = await promisify(execFile)(
      'qemu-system-x86_64',
      [
        ...['-accel', 'tcg', '-cpu', 'max', '-m', '512', '-nographic', '-no-reboot'],
        ...[
          '-kernel',
          join(boot, kernel!),
          '-initrd',
          join(directory, 'initrd'),
          '-append',
          'console=ttyS0 quiet panic=-1',
        ],
        ...['-nic', `tap,ifname=${tap},script=no,downscript=no,model=virtio-net-pci`],
      ],
      { timeout: LIMIT_MS },
    )
    expect(stdout.match(/ok: [ -~]*/g), stdout).toEqual([
      ...['10.9.0.1', 'fd09::1', '10.9.0.3', 'fd09::3'].map(address => `ok: echo from ${address}`),
      'ok: roaming',
      'ok: new sessions',
    ])
    for (const { tunnel } of links)
      expect(tunnel.counters).toMatchObject({
        'endpoint-changes': 1,
        'rx-bad-tag': 0,
        'handshake-invalid': 0,
      })
    expect(links[0]!.tunnel.counters['responses-sent']).toBeGreaterThan(1)
    expect(links[1]!.tunnel.counters['responses-received']).toBeGreaterThan(1)
  },
  LIMIT_MS + 60_000,
)
