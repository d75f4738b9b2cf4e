/** All parts of trust in one lab with namespaces, against curl and wireguard-go. Other tests show each part on every run. */
import { spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { findProgram } from '../../../src/stack/host/privilege.ts'
import { missing, titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'
import { confText, peerSection, privateKeyOf } from '../../support/driver/wireguard.ts'
import { GuideShell, MAIN, readerEnvironment } from '../guide/shell.ts'

const reason = [
  missing('shim', 'namespaces', 'tun', 'ip'),
  existsSync(MAIN) ? '' : 'dist is not built',
  ...['curl', 'wg', 'wireguard-go'].map(name => (findProgram([name]) === null ? `no ${name}` : '')),
]
  .filter(Boolean)
  .join(', ')

const NAME = `tl${process.pid}`
const LAB = `version: 1
name: ${NAME}
trust: { allow: { files: [group:staff] } }
modules: { trusted: [release.pub], files: [hop/hop.mjs] }
nodes:
  ca: { addresses: [10.77.1.2/24], services: { authority: true, store: { directory: data } } }
  web: { trust: false, wireguard: web.conf, services: { files: { directory: www, port: 443 } } }
  desk: { kind: linux, addresses: [10.77.3.1/24] }
links: [ca -- web, desk -- web, desk -- ca]
`
const DESK = `putnext lab exec ${NAME}/desk --`
const CURL = `${DESK} curl -sS --noproxy '*' --cacert root.crt`
const AS_ALICE = `${CURL} --cert ticket.pem --key ticket.pem`
const TUNNEL = `wg setconf ${NAME} desk.conf && ip address add 10.9.0.2/24 dev ${NAME} && ip link set ${NAME} up`

/** Each command, and what it prints. */
const STEPS: readonly (readonly [string, RegExp])[] = [
  ['putnext module new hop; putnext module keygen --key release.key --no-password', /release.pub/],
  ['putnext module sign hop/hop.mjs --key release.key', /signed with the key/],
  ['putnext lab up lab.yaml', /is up/],
  [`putnext ca issue person bob --lab ${NAME}`, /person bob/],
  [`${CURL} http://web:443/page`, /^hello/],
  [`join="$(putnext ca code web --quiet) --node ${NAME}/web"; $join`, /joined as node web/],
  ['$join', /was used already/],
  [`putnext lab fault restart ${NAME}/web`, /restart web/],
  [`${CURL} http://web:443/page`, /^curl: \(\d+\)/],
  [`${CURL} --cert bob.crt --key bob.key https://web/page`, /does not admit the person bob/],
  [`echo secret | putnext user add ${NAME}/ca alice --group staff`, /added alice/],
  [`echo secret | ${DESK} putnext login 10.77.1.2 --root root.crt --user alice`, /logged in as alice/],
  [`${AS_ALICE} https://web/page`, /^hello/],
  [`${DESK} wireguard-go ${NAME} >/dev/null 2>&1; ${DESK} sh -c '${TUNNEL}'`, /^$/],
  [`putnext ping ${NAME}/web 10.9.0.2 --count 3`, /bytes from 10.9.0.2/],
  [`${AS_ALICE} --resolve web:443:10.9.0.1 https://web/page`, /^hello/],
  [`${DESK} ip link delete ${NAME}`, /^$/],
  [
    `sed -i '0,/every/s//Every/' hop/hop.mjs; putnext plumb ${NAME}/web reload hop/hop.mjs`,
    /changed after signing/,
  ],
  [`putnext filter ${NAME}/web add tcp dport 443 reject`, /^added/],
  [`${AS_ALICE} https://web/page`, /^curl: \(7\)/],
]

it.skipIf(reason !== '')(
  titleWithSkipReason(
    'a bare node joins, admits only a ticket, also through WireGuard, and is closed by a filter',
    reason,
  ),
  async () => {
    const directory = mkdtempSync(join(tmpdir(), 'putnext-trust-lab-'))
    const env = { ...readerEnvironment(directory), PUTNEXT_TICKET_DIR: directory }
    const shell = new GuideShell(directory, env)
    onTestFinished(() => {
      shell.close()
      spawnSync(process.execPath, [MAIN, 'lab', 'down', NAME], { env, stdio: 'ignore' })
      rmSync(directory, { recursive: true, force: true })
    })
    mkdirSync(join(directory, 'www'))
    const files = {
      'lab.yaml': LAB,
      'www/page': 'hello\n',
      'web.conf': confText(1, peerSection(2, 'Endpoint = 10.77.3.1:51820')),
      'desk.conf': `[Interface]\nPrivateKey = ${privateKeyOf(2)}\nListenPort = 51820\n${peerSection(1)}`,
    }
    for (const [name, text] of Object.entries(files))
      writeFileSync(join(directory, name), text, { mode: 0o600 })
    for (const [command, printed] of STEPS)
      expect(await shell.run(command, 120_000), command).toMatch(printed)
  },
  600_000,
)
