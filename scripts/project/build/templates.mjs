// Makes the templates of `putnext module new` from the example modules, in TypeScript and JavaScript.
// %NAME% stands for the new module's name. The module becomes the default export, so that no name collides with a variable.

import { existsSync, mkdirSync, writeFileSync } from 'node:fs'
import { readSource } from '../check/source-text.mjs'
import { untyped } from './untyped.mjs'

const EXAMPLES = 'docs/examples/modules'

/** The source of each kind, its page in docs, and how a node uses it. Its test is templates/KIND.spec.ts. */
export const TEMPLATES = {
  plain: ['templates/plain.ts', 'reference/modules.md', 'give a node `modules: [%NAME%]`'],
  packet: ['templates/packet.ts', 'reference/packet.md', 'give a node `modules: [%NAME%]`'],
  connection: ['templates/connection.ts', 'reference/packet.md', 'give a node `autopush: { tcp: [%NAME%] }`'],
  protocol: ['templates/protocol.ts', 'reference/protocols.md', 'every node runs it'],
  transport: [
    'selective-repeat.ts',
    'reference/protocols.md',
    "give sockets `withTransport(node, '%NAME%')` in place of the node",
  ],
  congestion: ['vegas.ts', 'reference/congestion.md', 'give a node `tcp: { congestion: %NAME% }`'],
  queue: ['red.ts', 'reference/congestion.md', 'give a link `impair: { rate: 10mbit, queue: %NAME% }`'],
  driver: ['bond.ts', 'reference/drivers.md', 'give a link `driver: %NAME%` and `lower: [LINK, LINK]`'],
  'state-machine': [
    'templates/state-machine.ts',
    'distributed/state-machine.md',
    'name three of its nodes as the members',
  ],
}

/** The entry of a lab file that loads a file. @param {string} kind @param {string} file */
const labEntry = (kind, file) =>
  kind === 'state-machine'
    ? `stateMachines: { %NAME%: { module: ./${file}, members: [n1, n2, n3] } }`
    : `modules: [./${file}]`

/** @param {string} kind @param {string} file @param {string} page @param {string} use */
const readme = (kind, file, page, use) => `# %NAME%

A module for Putnext. Its interface is in \`docs/${page}\` of the package \`putnext\`.

\`\`\`sh
npm install
npm test
putnext module check ${file}
\`\`\`

To use it, put \`${labEntry(kind, file)}\` at the top of a lab file, and ${use}.

\`npm pack\` makes a package of it. Where that is installed, its name stands for the file.
`

/** Renames the first definition of a file, and drops its variants of one line. @param {string} text */
function asTemplate(text) {
  // A definition that other exports refer to keeps its variable.
  if (/^export default \w+$/m.test(text)) return text.replace(/(\(\{\s+name: )'[\w-]+'/, "$1'%NAME%'")
  const definition = /^export (?:const \w+ =|default) ((?:define\w+(?:<.*>)?\()?\{\s+name: )'[\w-]+'/m
  if (!definition.test(text)) throw new Error('a template must export define…({ name: … })')
  return text
    .replace(definition, "export default $1'%NAME%'")
    .replace(/^export const \w+ = define.*\)\n/gm, '')
}

/** @param {string} root of the package, ending in a slash */
export function buildTemplates(root) {
  // The code also builds in a copy of the tree that has no documents.
  if (!existsSync(root + EXAMPLES)) return
  const { devDependencies } = JSON.parse(readSource(root, 'package.json'))
  const { typescript, vitest, '@types/node': nodeTypes } = devDependencies
  /** @type {Record<string, object>} */
  const templates = {}
  // The plain module in JavaScript is another one, which needs no vitest.
  for (const [kind, [source = '', page = '', use = '']] of Object.entries(TEMPLATES))
    for (const ending of kind === 'plain' ? ['ts'] : ['ts', 'mjs']) {
      const file = `%NAME%.${ending}`
      const inLanguage = ending === 'ts' ? String : untyped
      const test = readSource(root, `${EXAMPLES}/templates/${kind}.spec.ts`)
      templates[`${kind}.${ending}`] = {
        code: inLanguage(asTemplate(readSource(root, `${EXAMPLES}/${source}`))),
        test: inLanguage(
          test.replace(/\{ \w+ as (\w+) \}(?= from '\.)/, '$1').replace(/from '\..*'/, `from './${file}'`),
        ),
        readme: readme(kind, file, page, use),
        tools: ending === 'ts' ? { '@types/node': nodeTypes, typescript, vitest } : { vitest },
      }
    }
  mkdirSync(`${root}dist/cli/module`, { recursive: true })
  writeFileSync(`${root}dist/cli/module/templates.json`, JSON.stringify(templates))
}
