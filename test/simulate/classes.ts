/** Reads the table of Node's names, and asks a Node for its own. A name is written as `owner.member`. */
import { execFile } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { promisify } from 'node:util'

export interface NameGroup {
  readonly kind: string
  readonly note: string
  readonly rows: readonly { readonly owners: string[]; readonly members: string[] }[]
}

function readGroup(text: string): NameGroup {
  const [head, ...lines] = text.replaceAll('\n  ', ' ').trim().split('\n')
  const [, kind, note] = /^\[(pure|own|virtual|refused|shared)\] (.+\.)$/.exec(head!)!
  const rows = lines.map(line => line.split(': ').map(words => words.split(' ')))
  return {
    kind: kind!,
    note: note!,
    rows: rows.map(([owners, members]) => ({ owners: owners!, members: members! })),
  }
}

export const GROUPS = readFileSync(`${import.meta.dirname}/names-of-node.txt`, 'utf8')
  .split('\n\n')
  .slice(1)
  .map(readGroup)

export const namesIn = (groups: readonly NameGroup[]): string[] =>
  groups
    .flatMap(({ rows }) => rows)
    .flatMap(({ owners, members }) => owners.flatMap(owner => members.map(member => `${owner}.${member}`)))

/** @param command - starts a Node */
export async function namesOfNode(...command: string[]): Promise<string[]> {
  const [program, ...args] = [...command, `${import.meta.dirname}/names-of-node.mjs`]
  const { stdout } = await promisify(execFile)(program!, args, { env: { PATH: process.env['PATH'] } })
  const all: Record<string, string[]> = JSON.parse(stdout)
  return Object.entries(all).flatMap(([owner, members]) => members.map(member => `${owner}.${member}`))
}

const INTRODUCTION = `# Node.js APIs in simulated tests

All hosts of a [simulated test](../guides/simulate.md) run in one process. This page shows which Node.js APIs they share, which are refused, and which are private to each host.

Each global and each export of a built-in module of Node 26 belongs to one of the five classes below. Modules that need a command-line flag are not covered. The page is generated.

| Class | Meaning |
| --- | --- |
| pure | The API has no state outside the program's objects. |
| own | A host gets fresh state each time it starts, and the state is discarded when the host stops. |
| virtual | The API uses the simulation's time, random numbers, machine or network. |
| refused | Using the API fails the test, even if the program catches the error. |
| shared | The API returns real values, or has one state for all hosts. |

The test function uses the test runner's state, so its subscribers and hooks see the activity of all hosts.

If a host replaces or adds a member of a built-in module, as in \`http.get = …\`, the change affects only that host, until it stops.

The same holds for classes, prototypes, global objects such as \`JSON\`, and modules that are functions, such as \`events\`, if a file makes the change while it loads, before its first \`await\`. All hosts can see a later change, a property that is not configurable, and \`Error.stackTraceLimit\`. Putnext undoes each change at the end of the run, unless it was made through a setter or the property is not configurable.

Hosts also share \`TZ\`, \`NODE_OPTIONS\` and \`NODE_EXTRA_CA_CERTS\`.
`

/** Lists of more members stand as "most". */
const MEMBERS_MAX = 24
const code = (word: string): string => `\`${word}\``

function cellOf({ rows }: NameGroup): string {
  const parts = rows.map(({ owners, members }) => {
    const list = members.length > MEMBERS_MAX ? 'most names' : members.map(code).join(', ')
    const owner = owners.join(', ')
    return `**${owner === 'globalThis' ? 'globals' : owner}**: ${list}`
  })
  return parts.join('; ')
}

export function referencePage(): string {
  const section = (title: string, heading: string): string => {
    const groups = GROUPS.filter(({ kind }) => kind === title.toLowerCase())
    const rows = groups.map(group => `| ${group.note} | ${cellOf(group)} |\n`)
    return `## ${title}\n\n| ${heading} | Names |\n| --- | --- |\n${rows.join('')}`
  }
  return [
    INTRODUCTION,
    section('Shared', 'Consequence'),
    section('Refused', 'Reason and workaround'),
    section('Own', 'State'),
  ].join('\n')
}
