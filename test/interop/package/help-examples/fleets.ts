/** The scenes of certificates, users and fleets. */

import { begins, config, example, inprocLab, node, type Scene, shell, TUN_LINK, waitFor } from './steps.ts'

const PASSWORD = { before: "echo 'a long secret' |" }
/** The values of the line that `ca code` prints. */
const joining = (name: string, address: string): { before: string; values: Record<string, string> } => ({
  before: `set -- $(putnext ca code ${name} --for ${address} --quiet);`,
  values: { FINGERPRINT: '$6', ONCE: '$8' },
})

const trust: Scene = {
  name: 'certificates and users',
  files: {
    'n1.yaml': config('n1', {
      links: [TUN_LINK],
      trust: { root: 'root.crt', certificate: 'n1.crt', key: 'n1.key' },
      audit: { directory: 'audit' },
      services: {
        authority: { directory: 'ca' },
        store: { directory: 'data' },
        files: { directory: 'www', port: 80 },
      },
    }),
    'www/index.html': 'hello',
  },
  steps: [
    'ca init --name shop',
    shell('mkdir stick; mv ca/root.key stick'),
    example('ca init --renew --root-key /media/stick/root.key', { values: { '/media/': './' } }),
    'ca issue node n1 --for 10.77.1.2',
    'ca show n1.crt --root root.crt',
    node('n1.yaml'),
    example('user add n1 alice --group root', PASSWORD),
    example('login 10.77.1.2 --root root.crt --user alice', PASSWORD),
    example('login', PASSWORD),
    'whoami',
    example('user add 10.77.1.2 bob --group shop', PASSWORD),
    example('user passwd n1 bob', PASSWORD),
    'group allow n1 shop stock/ --write',
    'group list n1',
    'group revoke n1 shop stock/',
    'user groups n1 bob --add stock --remove shop',
    'group remove n1 shop',
    'user list n1',
    'user remove n1 bob',
    'logout',
    shell('putnext ca issue person alice'),
    'tls explain 10.77.1.2:80 --root root.crt --cert alice.crt --key alice.key',
    'ca revoke ./alice.crt',
    'audit head n1 > monday.head',
    'audit show audit --by alice -n 20',
    shell('putnext node stop n1; cp -r audit copy'),
    'audit verify copy --root root.crt --head monday.head',
  ],
}

const joins: Scene = {
  name: 'nodes that join a CA',
  files: {
    'shop.yaml': config('shop', {
      ethernet: true,
      trust: true,
      nodes: {
        n1: {
          addresses: ['10.77.1.1/24'],
          ports: ['10.77.1.1:7443:7443', '10.77.1.1:7390:7390'],
          services: {
            authority: true,
            centre: true,
            store: { directory: 'data' },
            files: { directory: 'www', port: 80 },
          },
        },
        n2: { addresses: ['10.77.1.2/24'] },
      },
      links: [{ segment: 'lan', members: ['n1', 'n2'] }],
    }),
    'www/index.html': 'hello',
    'n2.yaml': 'version: 1\nname: n2\n',
  },
  steps: [
    shell('ip address add 10.77.1.1/32 dev lo; mount -t tmpfs scene /var/lib'),
    inprocLab('shop.yaml'),
    'ca issue person alice --group admins --lab shop',
    'ca show n1:80 --node shop/n2',
    'tls explain n1:7379 --node shop/n2 --rpc',
    'ca revoke n2 --reason key-compromise',
    'ca code n2 --group web',
    'ca code n3 --for 10.77.1.3,fd00::3 --json',
    example('node join 10.77.1.1 --root FINGERPRINT --code ONCE --file n2.yaml', joining('n2', '10.77.1.2')),
    shell('putnext ca revoke n2'),
    example('node join 10.77.1.1 --root FINGERPRINT --code ONCE --node n2', joining('n2', '10.77.1.2')),
    begins(
      'node boot --centre 10.77.1.1 --root FINGERPRINT --code ONCE',
      /^ready/m,
      joining('n4', '10.77.1.4'),
    ),
    'ca list',
  ],
}

const netboot: Scene = {
  name: 'network boot',
  steps: [
    shell(
      `mount -t tmpfs scene /var/lib; sed 's/hub/head/; s/^        machines:/        anyone: true\\n&/' $EXAMPLES/boot/netboot.yaml > netboot.yaml`,
    ),
    shell('putnext lab up netboot.yaml'),
    begins('node boot --device eth0', /^ready/m, { before: 'putnext lab exec spare --' }),
    'boot leases head',
  ],
}

const POWER = {
  on: ['ln', '-sf', 'on', 'power'],
  off: ['ln', '-sf', 'off', 'power'],
  state: ['readlink', 'power'],
}
const CONSOLE = { shell: true, from: 'anyone' }
const AS_BOB = 'PUTNEXT_USER=bob'
/** The ID at the end of the line that a proposal prints. */
const proposed = (command: string, verb: string): string =>
  `$(putnext ${command} 2>&1 | sed -n 's/.*putnext ${verb} approve \\([0-9a-f]*\\).*/\\1/p')`

const fleet: Scene = {
  name: 'a fleet',
  files: {
    'fleet.yaml': config('fleet', {
      ethernet: true,
      centre: { nodes: 'hub', trusted: ['release.pub'] },
      nodes: {
        hub: {
          addresses: ['10.0.0.1/24'],
          ports: ['10.77.0.1:7390:7390'],
          services: { store: { directory: 'data' }, centre: { power: true } },
        },
        web1: {
          addresses: ['10.0.0.7/24'],
          ports: ['10.0.0.7:7022:7022'],
          services: { console: CONSOLE },
          power: POWER,
        },
        web2: { addresses: ['10.0.0.8/24'] },
        web7: { addresses: ['10.0.0.9/24'] },
        rack1: {
          addresses: ['10.0.0.10/24'],
          services: {
            console: {
              ...CONSOLE,
              terminals: { switch: { command: ['sh', '-c', 'while echo login; do sleep 1; done'] } },
            },
          },
        },
      },
      links: [{ segment: 'lan', members: ['hub', 'web1', 'web2', 'web7', 'rack1'] }],
    }),
    'n1.yaml': config('n1', { power: POWER }),
  },
  steps: [
    shell('for ip in 10.77.0.1 10.0.0.7; do ip address add $ip/32 dev lo; done'),
    shell('cp $EXAMPLES/upgrades/*.mjs .; mkdir .minisign'),
    shell('putnext module keygen --no-password; cp .minisign/minisign.pub release.pub'),
    inprocLab('fleet.yaml'),
    example('centre status --centre 10.77.0.1 --nodes 100 --wait 1m', { values: { '100': '4' } }),
    'centre status',
    'centre nodes',
    'config label web1 web2 role=web site=berlin',
    'centre nodes site=berlin --only absent',
    'config set role=web tcp.ecn=1 --wait',
    'config set all services.echo=true --dry-run',
    'config get web1',
    'config get role=web tcp.ecn',
    'config why web1 tcp.ecn',
    'config why web1',
    'config diff web1',
    'config diff web1 web2',
    example('config diff --since 12', { values: { '12': '1' } }),
    'config history web1 tcp',
    shell('putnext config set web1 tcp.ecn=0'),
    'config unset web1 tcp.ecn',
    'config undo',
    example('config undo --change 12', { values: { '12': '2' } }),
    'config local site=berlin tcp dns.servers',
    shell('putnext config group base'),
    'config group web --select role=web --include base',
    'config groups',
    'config export > campus.yaml',
    'config apply campus.yaml --dry-run',
    'config restart role=web --batch 5',
    example('config reject 3f9a01c2', {
      values: { '3f9a01c2': proposed('config set all limits.ttl=9', 'config') },
    }),
    'config own-labels site',
    shell('for v in 1.0.0 1.1.0; do putnext upgrade pack shop-$v.mjs --name shop --version $v; done'),
    shell('putnext upgrade start shop-1.0.0.tgz'),
    example('config approve 3f9a01c2 --wait', {
      before: AS_BOB,
      values: { '3f9a01c2': proposed('config set all services.own.shop=package:shop', 'config') },
    }),
    'config proposals',
    // It must still be running when it is stopped.
    begins('upgrade start shop-1.1.0.tgz', /stage/, { more: '--watch 10m' }),
    'upgrade status',
    'upgrade stop',
    example('upgrade approve 4be2a01c', {
      before: AS_BOB,
      values: { '4be2a01c': proposed('upgrade start shop-1.1.0.tgz --all-at-once --watch 1s', 'upgrade') },
    }),
    'upgrade status --wait',
    'upgrade undo shop --watch 5s',
    'upgrade history',
    shell(
      `${AS_BOB} putnext config approve ${proposed('config unset all services.own.shop', 'config')} --wait`,
    ),
    'upgrade remove shop',
    example('console web1', { before: 'echo true |' }),
    'console web1 -- df -h /',
    begins('console 10.0.0.7 log --follow', /started/),
    shell('echo | putnext console rack1 switch --wait 100ms'),
    begins('console rack1 switch --watch', /login/),
    'console web1 list',
    'node power web1 cycle',
    'node power n1.yaml state',
    shell('putnext lab fault stop web7'),
    waitFor('putnext centre nodes --only absent | grep web7'),
    'centre forget web7',
    'upgrade pack putnext',
    example('upgrade start putnext-0.8.0.tgz --watch 10m --no-wait', { values: { '0.8.0': '*' } }),
  ],
}

export const FLEET_SCENES: readonly Scene[] = [trust, joins, netboot, fleet]
