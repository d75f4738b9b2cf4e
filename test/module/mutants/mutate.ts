/** Makes wrong versions of a module's source: a call is dropped, doubled or moved, or gets a wrong size. */
import { parseAst } from 'rolldown/parseAst'

export interface Mutant {
  readonly kind: 'drop' | 'double' | 'move' | 'no return' | 'size'
  /** The name of the function that the changed code calls, or of the member that it assigns. */
  readonly call: string
  /** The call's first argument if that is a variable, else ''. */
  readonly argument: string
  readonly line: number
  /** False if the call's arguments advance a counter, so that a second call has other arguments. */
  readonly isRepeatable: boolean
  /** It calls the global functions `reached`, where it differs, and `looping`, in each loop. */
  readonly source: string
}

// biome-ignore lint/suspicious/noExplicitAny: a node of the syntax tree has any members
type Syntax = { type: string; start: number; end: number } & Record<string, any>
type Edit = readonly [start: number, end: number, text: string]

/** The position of the size or offset among the arguments of each call. */
const SIZES: Readonly<Record<string, readonly number[]>> = {
  adjmsg: [1],
  messageFrom: [2, 3],
  narrowLink: [1],
  popHeaders: [1],
  prepend: [1],
  pullupmsg: [1],
  pushHeader: [1],
  readMessage: [1, 4],
  set16: [0],
  set8: [0],
  setInt32: [0],
  setMss: [0],
  subarray: [1],
  take: [0],
  unprepend: [1],
}
/** The sizes that a congestion control assigns. */
const WINDOWS = ['cwnd', 'ssthresh']
const WRONG_SIZES = [' + 1', ' + 160', ' + 70000', ' - 70000', ' / 7']

function* walk(node: unknown, parent: Syntax | null = null): Generator<[Syntax, Syntax | null]> {
  if (Array.isArray(node)) for (const each of node) yield* walk(each, parent)
  else if (typeof (node as Syntax | null)?.type === 'string') {
    yield [node as Syntax, parent]
    for (const child of Object.values(node as Syntax)) yield* walk(child, node as Syntax)
  }
}

const nameOf = ({ callee, left }: Syntax): string => callee?.name ?? (callee ?? left).property?.name ?? ''

function sizesIn(node: Syntax): Syntax[] {
  if (node.type === 'AssignmentExpression') return WINDOWS.includes(nameOf(node)) ? [node['right']] : []
  if (node.type !== 'CallExpression') return []
  return (SIZES[nameOf(node)] ?? []).flatMap(at => node['arguments'][at] ?? [])
}

function applied(source: string, edits: readonly Edit[]): string {
  return edits
    .toSorted((a, b) => b[0] - a[0])
    .reduce((text, [start, end, put]) => text.slice(0, start) + put + text.slice(end), source)
}

/** @param source - JavaScript */
export function withLoopGuards(source: string): string {
  const loops = [...walk(parseAst(source))].filter(([{ type }]) =>
    /^(For|ForOf|While|DoWhile)Statement$/.test(type),
  )
  return applied(
    source,
    loops.flatMap(([{ body }]): Edit[] => [
      [body.start, body.start, '{ looping(); '],
      [body.end, body.end, ' }'],
    ]),
  )
}

/** @param source - JavaScript */
export function mutantsOf(source: string): Mutant[] {
  const mutants: Mutant[] = []
  const text = ({ start, end }: Syntax): string => source.slice(start, end)
  const add = (kind: Mutant['kind'], call: Syntax, ...edits: Edit[]): void => {
    const line = source.slice(0, call.start).split('\n').length
    const isRepeatable = ![...walk(call)].some(([{ type }]) => type === 'UpdateExpression')
    const argument = call['arguments']?.[0]?.name ?? ''
    mutants.push({ kind, call: nameOf(call), argument, line, isRepeatable, source: applied(source, edits) })
  }
  for (const [node, parent] of walk(parseAst(source))) {
    for (const size of sizesIn(node))
      for (const change of WRONG_SIZES)
        add('size', node, [size.start, size.end, `(reached(), (${text(size)})${change})`])
    const isReturn = node.type === 'ReturnStatement'
    const call = isReturn ? node['argument'] : node.type === 'ExpressionStatement' ? node['expression'] : null
    if (call?.type !== 'CallExpression' || parent?.type === 'Program') continue
    const replace = (put: string): Edit => [node.start, node.end, `{ reached(); ${put} }`]
    add('drop', call, replace(isReturn ? 'return' : ''))
    add('double', call, replace(`${text(call)}; ${text(node)}`))
    if (isReturn) add('no return', call, replace(text(call)))
    const body: Syntax[] = parent?.type === 'BlockStatement' ? parent['body'] : []
    const before = body[body.indexOf(node) - 1]
    if (before !== undefined)
      add(
        'move',
        call,
        [before.start, before.start, `;reached(); ${text(call)};`],
        replace(isReturn ? 'return' : ''),
      )
  }
  return mutants
}
