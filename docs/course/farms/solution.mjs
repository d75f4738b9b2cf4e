// Farms: write a shop's server so that any server of the farm can answer any call.
// Check it with: putnext course check farms

/**
 * Each server calls this once. The balancer gives each call to any server, and gives it to another one if the first
 * dies before it has answered. So a call may run twice, and several calls of one customer may run at the same time.
 *
 *   add(customer, click, item)   puts an item into the customer's basket. `click` is a text that no other click has
 *   list(customer)               returns the items in that basket, in any order
 *
 * All servers reach one store:
 *
 *   await store.put(key, text)
 *   await store.list(prefix)     returns { values }, each with `key` and `value`; `textOf` reads a value
 */
export function makeServer(store) {
  // The hole begins.
  return {
    add: (customer, click, item) => store.put(`basket/${customer}/${click}`, item),
    list: async customer =>
      (await store.list(`basket/${customer}/`)).values.map(({ value }) => textOf(value)),
  }
  // The hole ends.
}

export const textOf = bytes => Buffer.from(bytes).toString()
