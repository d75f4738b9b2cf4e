/** The filters of the timeline: kinds, nodes, connection and key. */
import { useSignal } from '@preact/signals'
import type { VNode } from 'preact'
import type { EventFilter, EventKind } from '../../timeline/api-types.ts'
import { filter, lab } from '../state.ts'
import { ALL_KINDS, KINDS, Sign } from './kinds.tsx'
import { appliedFilter, presentKinds, rows } from './position.ts'

/** Most characters of a typed filter. */
const TYPED_MAX = 200

/** Changes parts of the filter. A part that is undefined or empty goes. */
export function changeFilter(change: { [Part in keyof EventFilter]?: EventFilter[Part] | undefined }): void {
  const parts = Object.entries({ ...filter.value, ...change })
  filter.value = Object.fromEntries(parts.filter(([, value]) => value !== undefined && value !== ''))
}

export const isFiltered = (): boolean => Object.keys(filter.value).length > 0

const toggled = <Item,>(items: readonly Item[], item: Item): Item[] =>
  items.includes(item) ? items.filter(one => one !== item) : [...items, item]

function toggleNode(name: string): void {
  const nodes = toggled(filter.value.nodes ?? [], name)
  changeFilter({ nodes: nodes.length > 0 ? nodes : undefined })
}

function Kinds(): VNode {
  const { kinds = ALL_KINDS, acks = true } = appliedFilter.value
  const isShown = (kind: EventKind): boolean => kinds.includes(kind)
  return (
    <fieldset class="kinds" aria-label="Kinds of events">
      {presentKinds.value.map(kind => (
        <button
          key={kind}
          type="button"
          data-kind={kind}
          aria-pressed={isShown(kind)}
          onClick={() => changeFilter({ kinds: toggled(kinds, kind) })}
        >
          <Sign path={KINDS[kind].sign} />
          {KINDS[kind].label}
        </button>
      ))}
      {presentKinds.value.includes('packet') && isShown('packet') && (
        <button
          type="button"
          title="Packets that only acknowledge others"
          aria-pressed={acks}
          onClick={() => changeFilter({ acks: !acks })}
        >
          bare ACKs
        </button>
      )}
    </fieldset>
  )
}

function Nodes(): VNode {
  const chosen = filter.value.nodes ?? []
  return (
    <>
      <select
        aria-label="Filter by node"
        value=""
        onChange={({ currentTarget }) => toggleNode(currentTarget.value)}
      >
        <option value="">{chosen.length === 0 ? 'All nodes' : 'Add a node'}</option>
        {lab.outline.nodes
          .filter(({ name }) => !chosen.includes(name))
          .map(({ name }) => (
            <option key={name}>{name}</option>
          ))}
      </select>
      {chosen.map(name => (
        <button
          key={name}
          type="button"
          class="set"
          aria-label={`Remove ${name} from the filter`}
          onClick={() => toggleNode(name)}
        >
          {name} ×
        </button>
      ))}
    </>
  )
}

/** A field that offers the keys or connections of the events that were loaded when it got the focus. */
function Typed({ part, label }: { readonly part: 'key' | 'connection'; readonly label: string }): VNode {
  const value = filter.value[part] ?? ''
  const choices = useSignal<readonly string[]>([])
  const offer = (): void => {
    choices.value = [...new Set(rows.peek()?.events.flatMap(event => event[part] ?? []))].sort()
  }
  return (
    <>
      <input
        onFocus={offer}
        type="search"
        class={value === '' ? '' : 'set'}
        name={part}
        list={`${part}-choices`}
        aria-label={`Filter by ${part}`}
        placeholder={label}
        maxLength={TYPED_MAX}
        autocomplete="off"
        value={value}
        onInput={({ currentTarget }) => changeFilter({ [part]: currentTarget.value })}
      />
      <datalist id={`${part}-choices`}>
        {choices.value.map(text => (
          <option key={text} value={text} />
        ))}
      </datalist>
    </>
  )
}

export function Filters(): VNode {
  return (
    <div class="bar filters">
      <Kinds />
      <div class="narrowing">
        <Nodes />
        <Typed part="connection" label="Connection" />
        <Typed part="key" label="Key" />
        {isFiltered() && (
          <button type="button" id="clear-filters" onClick={() => (filter.value = {})}>
            Clear filters
          </button>
        )}
      </div>
    </div>
  )
}
