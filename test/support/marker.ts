/** Waiting for packets that are still on their way, before a test counts them or shows that they were dropped. */
import { until } from './until.ts'

/** Payload size of the last marker, in bytes. It is above that of an ordinary ping. */
let markerBytes = 100

/**
 * Sends a marker behind the earlier packets of a path, and waits for it. A path keeps the order of its packets, so all
 * of them have then arrived or been dropped. Each marker has a size of its own, by which an observer recognises it.
 * @param ping - sends a payload of this size along the path, and returns whether it was answered
 * @param isSeen - whether the observers of the path, such as captures, have reported the marker too
 */
export async function passMarker(
  ping: (bytes: number) => boolean | Promise<boolean>,
  isSeen: (bytes: number) => boolean = () => true,
): Promise<void> {
  const bytes = ++markerBytes
  await until(() => ping(bytes), 'an answer to the marker')
  await until(() => isSeen(bytes), 'the report of the marker')
}
