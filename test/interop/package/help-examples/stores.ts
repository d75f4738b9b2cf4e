/** The scenes of stores, and of the services that are built on them. */

import { background, begins, config, example, inprocLab, node, type Scene, shell, TUN_LINK } from './steps.ts'

const store: Scene = {
  name: 'a store and a file server',
  files: {
    'n1.yaml': config('n1', {
      from: 'anyone',
      links: [{ ...TUN_LINK, addresses: ['10.77.1.2/24', '10.77.1.3/24'] }],
      cluster: { store: '10.77.1.2' },
      services: {
        store: { directory: 'data/n1' },
        rpcbind: true,
        nfs: { exports: { data: { directory: 'files', squash: 'none' } }, store: true },
      },
    }),
    'new.yaml': config('n1', { services: { store: { directory: 'data/new' } } }),
    'backup.sh': 'true',
    'make-report.sh': 'true',
    'logo.png': 'PNG',
    'photos/one.jpg': 'JFIF',
    'files/notes/monday.txt': 'a note',
    'files/notes.txt': 'a note',
    'files/report.txt': 'a report',
  },
  steps: [
    node('n1.yaml'),
    'kv put n1 color green',
    'kv get n1 color',
    'kv remove n1 color',
    shell('putnext kv put n1 color green'),
    'kv del n1 color',
    'kv put n1 logo --stdin <logo.png',
    begins('kv watch n1 stock/', 'putnext kv put n1 stock/apples 1; grep -q apples watched', {
      before: 'exec > watched;',
    }),
    "kv txn n1 --if 'create(owner) = 0' --do 'put owner me' --else 'get owner'",
    'kv lock n1 backup -- ./backup.sh',
    'lease run n1 backup -- ./backup.sh',
    'lease run 10.77.1.2,10.77.1.3 backup -- ./backup.sh',
    'lease run n1 backup --wait 0s -- ./backup.sh',
    background("putnext lease run n1 hung --ttl 5m -- sh -c 'echo held; exec sleep 1000'", /^held/m),
    'kv list n1 lease/',
    'lease list n1',
    example('lease revoke n1 4be2', {
      values: { '4be2': `$(putnext lease list n1 | grep hung | grep -oE '\\b[0-9a-f]{8,}\\b' | sed -n 1p)` },
    }),
    'fs mount-info nfs://10.77.1.2',
    'fs ls nfs://10.77.1.2/data',
    'fs ls -l nfs://10.77.1.2/data/notes -n n1',
    'fs cat nfs://10.77.1.2/data/notes.txt',
    'fs cp -r photos nfs://10.77.1.2/data',
    'fs cp -r nfs://10.77.1.2/data/photos .',
    'fs put nfs://10.77.1.2/data/date.txt </etc/hostname',
    'fs mkdir -p nfs://10.77.1.2/data/photos/2030',
    'fs rm -r nfs://10.77.1.2/data/photos',
    'fs lock n1 data/report.txt --for 10.77.1.1 -- ./make-report.sh',
    'kv id n1',
    'kv save n1 backup-monday',
    shell('putnext node stop n1; mkdir disk'),
    'journal verify data/n1',
    'journal inspect data/n1 --from 1',
    example('kv init /mnt/store', { values: { '/mnt/store': 'disk' } }),
    node('new.yaml'),
    'kv load n1 backup-monday --lease-ttl 60s',
    'kv id n1 --succeeds 4711',
    shell('putnext user add n1 root --group root --no-password'),
    'user enforce n1 on',
  ],
}

const member = { store: { directory: 'data', replicated: true } }
const lan = (...members: string[]): object[] => [{ segment: 'lan', members }]

const raft: Scene = {
  name: 'a replicated store',
  files: {
    'four.yaml': config('four', {
      nodes: {
        n1: { services: member },
        n2: { services: member },
        n3: { services: { ...member, witness: { directory: 'votes' } } },
        n4: { services: member },
      },
      links: lan('n1', 'n2', 'n3', 'n4'),
    }),
  },
  steps: [
    inprocLab('four.yaml'),
    'cluster found n1 n2 n3',
    'cluster members n1',
    'txn list n2 --in-doubt',
    'cluster add n1 n4',
    'cluster transfer n1 n2',
    'cluster remove n1 n3',
    shell('putnext cluster remove n1 n4'),
    'cluster witness n1 n3',
    shell('putnext lab down four'),
    example('kv save --survivor /var/lib/putnext/n3 rescue', { values: { '/var/lib/putnext': 'data' } }),
  ],
}

const machines: Scene = {
  name: 'state machines and elections',
  files: {
    'three.yaml': config('three', {
      ethernet: true,
      defaults: { node: { services: member } },
      nodes: Object.fromEntries([1, 2, 3].map(n => [`n${n}`, { addresses: [`192.168.7.2${n}/24`] }])),
      stateMachines: { tickets: { module: './tickets.ts', members: ['n1', 'n2', 'n3'] } },
      links: lan('n1', 'n2', 'n3'),
    }),
  },
  steps: [
    shell('cp $EXAMPLES/services/tickets.ts .'),
    inprocLab('three.yaml'),
    'cluster found n1 192.168.7.22 192.168.7.23',
    'cluster members n1 --machine tickets',
    'kv save n1 tickets-monday --machine tickets',
    'kv load n1 tickets-monday --machine tickets',
    'cluster call n1 tickets buy 2',
    inprocLab('$EXAMPLES/labs/election.yaml'),
    'election election/n1',
    'election election/n1 --last --json',
  ],
}

const worker = {
  member: true,
  mapreduce: true,
  jobs: { directory: 'jobs', cpus: 2 },
  names: { announce: { web: 7 } },
  echo: true,
  programs: { counter: './counter.mjs' },
}
const JOB = { values: { '17': '2' } }

const cluster: Scene = {
  name: 'the services of a cluster',
  files: {
    'wordcount.yaml': config('wordcount', {
      cluster: { store: 'keeper' },
      nodes: {
        keeper: { services: { store: { directory: 'data' } } },
        ...Object.fromEntries(['n1', 'n2', 'n3'].map(name => [name, { services: worker }])),
      },
      links: lan('keeper', 'n1', 'n2', 'n3'),
    }),
    'words.txt': 'b\na\n',
    'book.txt': 'a b a\n',
    'books/one.txt': 'a b a\n',
    'log.txt': 'a b\n',
    'prices/all.txt': 'a\t3\n',
    'm.awk': '{ print $1 "\\t" 1 }\n',
    'r.awk': '{ print }\n',
    'join.mjs': `export function* map(line) { yield line.split('\\t') }
export function* reduce(key, values) { yield [key, [...values].join(' ')] }`,
    'bin/pg_isready': 'true',
  },
  steps: [
    shell('cp $EXAMPLES/{mapreduce/words,programs/counter}.mjs .'),
    inprocLab('wordcount.yaml'),
    'job submit n1 --wait --file words.txt -- sort words.txt',
    'job submit n1 --nodes 3 -- hostname',
    example('job wait n1 17', JOB),
    example('job show n1 17', JOB),
    example('job logs n1 17 -f', JOB),
    example('job cancel n1 17', { values: { '17': '$(putnext job submit n1 -- sleep 1000)' } }),
    'job list n1',
    'cluster status n1',
    begins('cluster watch n1', /n3/),
    'mapreduce wordcount/n1 --map words.mjs --reduce sum -i books -o counts',
    "mapreduce n1 --map 'awk -f m.awk' --reduce 'awk -f r.awk' -i log.txt -o out",
    'mapreduce n1 --map join.mjs --reduce join.mjs -i counts -i prices -o both',
    'mapreduce-filter map words.mjs < book.txt',
    'name list n1',
    'name find n1 web',
    begins('name watch n1 web', /web/),
    begins('name register n1 db 10.0.0.7 --at 5432', /db/),
    begins("name register n1 db 10.0.0.7 --at 5432 --check 'pg_isready -h 10.0.0.7'", /db/),
    'service list n1',
    'service move counter n2',
    shell(
      `sed 's/10\\.5\\.0\\./10.0.0./g; s,directory: farm/s.,directory: books,' $EXAMPLES/labs/farm.yaml > farm.yaml`,
    ),
    inprocLab('farm.yaml'),
    'farm farm/front',
    'farm farm/front drain 10.0.0.3',
    'farm farm/front add 10.0.0.7 --weight 2',
  ],
}

export const STORE_SCENES: readonly Scene[] = [store, raft, machines, cluster]
