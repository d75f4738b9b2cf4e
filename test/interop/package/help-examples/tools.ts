/** The scenes of the commands that need no running node: modules, simulations, measurements and the course. */

import { COMMANDS } from '../../../../src/entry/commands.ts'
import { PACKAGE_ROOT } from '../../../../src/stack/host/package-path.ts'
import { EXIT_NOT_PERMITTED } from '../../../../src/tools/cli/exit-codes.ts'
import { begins, example, type Scene, shell } from './steps.ts'

const BRIEF = { more: '--seconds 2' }
const WEB_UI = /http:\/\//
const PASSWORD = { before: "printf 'a long secret\\na long secret\\n' |" }

const simulations: Scene = {
  name: 'simulated labs',
  steps: [
    'lab new office',
    'lab draw docs/examples/labs/pair.yaml -o pair.svg',
    'lab up --mode sim docs/examples/labs/storm.yaml',
    begins('lab up --mode sim --pace 1 docs/examples/labs/storm.yaml', /is up|\d s:/),
    begins(
      'lab sweep docs/examples/experiments/cubic-bbr.yaml --set loss=0.1%,1%,5% --set congestion=cubic,bbr -o results',
      /runs|loss=/,
    ),
    begins('lab record docs/examples/labs/slow.yaml -o series.csv', 'ls -A | grep series'),
    example('lab record docs/examples/labs/storm.yaml -o storm.jsonl.gz', { more: '--seconds 0.2' }),
    begins('view storm.jsonl.gz', WEB_UI),
    begins('view docs/examples/labs/dying-leader.yaml', WEB_UI),
    'election docs/examples/labs/election.yaml',
    'tcp script < docs/examples/scripts/handshake.jsonl',
    `tcp script <<< '{"cmd":"config"}'`,
    shell('cp $EXAMPLES/modules/vegas.ts mine.ts'),
    begins('sim congestion bbr ./mine.ts --picture mine.svg', /\w/),
    begins("sim congestion bbr --link 'rate=50mbit delay=10ms loss=2%'", /\w/),
    begins('sim run docs/examples/labs/stores.yaml --seeds 1-100', /seed/, BRIEF),
    // Its first line follows its first seed, which is costly with a hundred nodes.
    begins('sim run bad-upgrade --seeds 1-100', /seed/, { more: '--nodes 7' }),
    begins('sim run tcp --seeds 1-1000', /seed/),
    'sim run tcp --seeds 89 --packets',
    example('sim replay docs/examples/labs/stores.yaml 12', BRIEF),
    example('sim replay docs/examples/labs/stores.yaml 12 --faults 2,3 --history h.jsonl', BRIEF),
    example('sim shrink docs/examples/labs/stores.yaml 12', BRIEF),
    // A failed "sim run" leaves this note, but no lab of the package fails.
    shell(
      `mkdir -pm 700 state; echo '{"file": "'$EXAMPLES'/labs/stores.yaml", "seconds": 1}' > state/.last-failure.json`,
    ),
    begins('sim replay 12 --view', WEB_UI),
  ],
}

const modules: Scene = {
  name: 'modules',
  files: {
    'count.sh': 'wc -w words.txt',
    'words.txt': 'one two',
    'greeter.mjs': 'export default { start: () => ({}) }',
  },
  steps: [
    example('module new hop --kind packet', { before: 'mkdir typed; cd typed;' }),
    'module new hop',
    'module new pace --language ts',
    'module new mine --kind transport',
    'module check hop/hop.mjs',
    shell('cp $EXAMPLES/modules/templates/state-machine.ts tickets.ts'),
    // It prints nothing before its first seed has ended.
    example('module check tickets.ts --seeds 1-500', { values: { '1-500': '1' } }),
    example('module keygen', PASSWORD),
    'module keygen --key release.key --no-password',
    // The remaining examples need not pay for a password, and they verify with this key.
    shell('cp release.key .minisign/minisign.key; cp release.pub .minisign/minisign.pub'),
    'module sign hop/hop.mjs',
    'module sign count.sh --with words.txt --version 2',
    'module verify hop/hop.mjs --trusted release.pub',
    'upgrade pack greeter.mjs --version 2 --key release.key',
    'upgrade pack hop',
    begins('bench copies --module hop/hop.mjs', /\w/),
  ],
}

const UPLOAD = `import net from 'node:net'
const server = net.createServer(socket => socket.resume().on('end', () => server.close())).listen(0, () => {
  net.connect(server.address().port).end(Buffer.alloc(10_000_000))
})`

/** Those that only measure. Each is interrupted at its first line. */
const BENCHMARKS = COMMANDS.filter(({ name }) => /^bench (?!report|compare)/.test(name))
  .flatMap(({ examples }) => examples.map(({ command }) => command))
  .filter(line => !line.includes('hop/hop.mjs'))

const measurements: Scene = {
  name: 'measurements',
  files: Object.fromEntries(['app', 'upload-test', 'before', 'after'].map(name => [`${name}.js`, UPLOAD])),
  steps: [
    'copies -- node app.js',
    'copies --limit 2.1 -- node upload-test.js',
    begins("copies --compare 'node before.js' 'node after.js'", /\w/),
    shell('cp $EXAMPLES/modules/arm.ts .'),
    ...BENCHMARKS.map(line =>
      begins(line, /\w/, {
        // The machine's settings may not permit a comparison with its kernel.
        code: EXIT_NOT_PERMITTED,
        // Durable writes are not measured in memory.
        ...(line.startsWith('bench store') && { before: 'TMPDIR=/var/tmp' }),
      }),
    ),
    // The package has no saved runs, and a user's own would take minutes.
    shell(`cp ${PACKAGE_ROOT}docs/benchmarks/copies.json .`),
    shell(
      `for run in before after here there; do cp ${PACKAGE_ROOT}docs/benchmarks/udp.json $run.json; done`,
    ),
    'bench report copies.json -o report.html',
    'bench compare before.json after.json --check',
    'bench compare here.json there.json --all',
  ],
}

const machine: Scene = {
  name: 'the machine and the course',
  steps: [
    'doctor',
    'doctor --json',
    shell('mkdir -p bash_completion.d .config/fish/completions'),
    example('completion bash > /etc/bash_completion.d/putnext', { values: { '/etc/': './' } }),
    'completion fish > ~/.config/fish/completions/putnext.fish',
    'course list',
    begins('course start 1', WEB_UI),
    begins('course start streams --mine', WEB_UI),
    begins('course start fallacies --lab latency --present', WEB_UI),
    // The exercise is not solved yet.
    example('course check streams', { code: 3 }),
    example('course check', { code: 3 }),
  ],
}

export const TOOL_SCENES: readonly Scene[] = [simulations, modules, measurements, machine]
