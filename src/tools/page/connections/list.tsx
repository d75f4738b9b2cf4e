/** The lab's TCP connections, the busiest first. */
import type { VNode } from 'preact'
import type { ListedConnection } from '../../timeline/connection-api-types.ts'
import { bitsText, bytesText, counted } from '../format.ts'
import { listing, plot, plotted } from './state.ts'

export const connectionTitle = ({ flow, sender, receiver }: ListedConnection): string =>
  `${sender} → ${receiver}${flow === undefined ? '' : ` (${flow})`}`

function Row(connection: ListedConnection): VNode {
  const { name, bytes, phase, limit } = connection
  return (
    <tr>
      <th scope="row">
        <button type="button" aria-pressed={name === plotted.value} onClick={() => plot(name)}>
          {connectionTitle(connection)}
        </button>
      </th>
      <td>{bytesText(bytes)}</td>
      <td>{phase !== 'open' ? phase : limit.rate === null ? 'unknown' : bitsText(limit.rate)}</td>
      <td>{limit.cause}</td>
    </tr>
  )
}

export function ConnectionList(): VNode {
  const { connections = [], more = 0 } = listing.value ?? {}
  return (
    <section class="panel connections" aria-label="Connections">
      <table>
        <thead>
          <tr>
            <th>Connection</th>
            <th>Total</th>
            <th>Rate</th>
            <th>Bottleneck</th>
          </tr>
        </thead>
        <tbody>
          {connections.map(one => (
            <Row key={one.name} {...one} />
          ))}
        </tbody>
      </table>
      {more > 0 && <p>And {counted(more, 'quieter connection')}. To plot one, select a packet of it.</p>}
    </section>
  )
}
