// lwIP on a TUN device, as a rival of the node: TCP echo, discard and character generator, and UDP echo.
//
//   tun-lwip NAME IPV4 IPV6 [--seconds S] [--linger US]
//   tun-lwip --version
//
// It uses lwIP's quickest interface, the raw one, on one thread and without locks. Packets are read straight into its
// buffers. Windows and checksums are fixed when the library is compiled, and lwIP has no segmentation offload.
#include "tun-device.h"

#include <lwip/init.h>
#include <lwip/ip.h>
#include <lwip/tcp.h>
#include <lwip/timeouts.h>
#include <lwip/udp.h>

#define MTU 1500

static int device;

static err_t transmit(struct pbuf *packet) {
  static uint8_t joined[MTU];
  const void *bytes = pbuf_get_contiguous(packet, joined, sizeof joined, packet->tot_len, 0);
  return bytes != NULL && write_device(device, bytes, packet->tot_len) > 0 ? ERR_OK : ERR_IF;
}

static err_t transmit_v4(struct netif *link, struct pbuf *packet, const ip4_addr_t *next_hop) { return transmit(packet); }
static err_t transmit_v6(struct netif *link, struct pbuf *packet, const ip6_addr_t *next_hop) { return transmit(packet); }

static err_t describe_link(struct netif *link) {
  link->mtu = MTU;
  link->output = transmit_v4;
  link->output_ip6 = transmit_v6;
  return ERR_OK;
}

// Fills the send buffer when it is nearly empty: long bursts are quicker by a third. lwIP sends when the callback returns.
static err_t generate(void *unused, struct tcp_pcb *connection, u16_t acknowledged) {
  static const uint8_t text[MTU];
  u16_t bytes = tcp_mss(connection);
  if (tcp_sndbuf(connection) <= TCP_SND_BUF - 4 * bytes) return ERR_OK;
  while (tcp_sndbuf(connection) >= bytes && tcp_write(connection, text, bytes, TCP_WRITE_FLAG_MORE) == ERR_OK) continue;
  return ERR_OK;
}

static err_t on_data(void *unused, struct tcp_pcb *connection, struct pbuf *data, err_t error) {
  if (data == NULL) return tcp_close(connection);
  for (struct pbuf *part = data; part != NULL && connection->local_port == PORT_ECHO; part = part->next) {
    if (tcp_write(connection, part->payload, part->len, TCP_WRITE_FLAG_COPY) == ERR_OK) continue;
    pbuf_free(data);
    tcp_abort(connection);
    return ERR_ABRT;
  }
  tcp_recved(connection, data->tot_len);
  pbuf_free(data);
  return ERR_OK;
}

static err_t on_connection(void *unused, struct tcp_pcb *connection, err_t error) {
  if (error != ERR_OK) return error;
  tcp_nagle_disable(connection);
  tcp_recv(connection, on_data);
  if (connection->local_port != PORT_CHARGEN) return ERR_OK;
  tcp_sent(connection, generate);
  return generate(NULL, connection, 0);
}

static void on_datagram(void *unused, struct udp_pcb *endpoint, struct pbuf *data, const ip_addr_t *from, u16_t port) {
  udp_sendto(endpoint, data, from, port);
  pbuf_free(data);
}

static void open_services(void) {
  static const u16_t ports[] = {PORT_ECHO, PORT_DISCARD, PORT_CHARGEN};
  for (size_t i = 0; i < sizeof ports / sizeof *ports; i++) {
    struct tcp_pcb *listener = tcp_new_ip_type(IPADDR_TYPE_ANY);
    if (tcp_bind(listener, IP_ANY_TYPE, ports[i]) != ERR_OK) fail("tcp_bind");
    tcp_accept(tcp_listen(listener), on_connection);
  }
  struct udp_pcb *endpoint = udp_new_ip_type(IPADDR_TYPE_ANY);
  if (udp_bind(endpoint, IP_ANY_TYPE, PORT_ECHO) != ERR_OK) fail("udp_bind");
  udp_recv(endpoint, on_datagram, NULL);
}

static void run(struct netif *link, double linger) {
  for (unsigned count = 0; !stopped; count++) {
    struct pbuf *packet = pbuf_alloc(PBUF_RAW, MTU, PBUF_RAM);
    if (packet == NULL) fail("memory");
    ssize_t got = await_packet(device, packet->payload, MTU, linger);
    if (got > 0) pbuf_realloc(packet, (u16_t)got);
    if (got <= 0 || ip_input(packet, link) != ERR_OK) pbuf_free(packet);
    if (got <= 0 || count % BATCH_PACKETS == 0) sys_check_timeouts();
  }
}

int main(int argc, char **argv) {
  static const struct option names[] = {{"seconds", 1, NULL, 's'}, {"linger", 1, NULL, 'l'}, {"version", 0, NULL, 'v'}, {NULL, 0, NULL, 0}};
  double seconds = 3600, linger = 0;
  for (int name; (name = getopt_long(argc, argv, "", names, NULL)) != -1;) {
    if (name == 's') seconds = number_argument("--seconds", optarg, 0.01, 86400);
    else if (name == 'l') linger = number_argument("--linger", optarg, 0, 1e6) * 1e-6;
    else if (name == 'v') return printf("%d.%d.%d\n", LWIP_VERSION_MAJOR, LWIP_VERSION_MINOR, LWIP_VERSION_REVISION) < 0;
    else argc = 0;
  }
  ip4_addr_t v4, mask = {PP_HTONL(0xffffff00)};
  ip6_addr_t v6;
  if (argc - optind != 3 || !ip4addr_aton(argv[optind + 1], &v4) || !ip6addr_aton(argv[optind + 2], &v6)) {
    fprintf(stderr, "usage: tun-lwip NAME IPV4 IPV6 [--seconds S] [--linger US]\n");
    return 2;
  }
  bound_life(seconds);
  unsigned offloads;
  device = open_tun(argv[optind], false, &offloads);
  static struct netif link;
  lwip_init();
  netif_add(&link, &v4, &mask, NULL, NULL, describe_link, ip_input);
  netif_ip6_addr_set(&link, 1, &v6);
  netif_ip6_addr_set_state(&link, 1, IP6_ADDR_PREFERRED);
  netif_set_default(&link);
  netif_set_link_up(&link);
  netif_set_up(&link);
  open_services();
  printf("{\"ready\":true}\n");
  fflush(stdout);
  run(&link, linger);
  return 0;
}
