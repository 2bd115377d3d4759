"""The network and the DNS of pods, in namespaces of the test's own. No packet can leave them."""

import itertools
import socket
import struct
import threading

from chart import NAMESPACE, run

PREFIX = "10.77.0"
OWN_ADDRESS = f"{PREFIX}.254"
DOMAIN = f"{NAMESPACE}.svc.cluster.local"
RESOLV_CONF = (f"search {DOMAIN} svc.cluster.local cluster.local\n"
               f"nameserver {OWN_ADDRESS}\noptions ndots:5\n")
HEADER_BYTES = 12  # RFC 1035, section 4.1.1.
TYPE_A = b"\0\1"


class PodNetwork:
    """Each pod gets an address that no pod has had. The test itself is on the same bridge."""

    def __init__(self):
        self.resolve = lambda name: None  # Returns the address of a name, or None.
        self._numbers = itertools.count(1)
        run("mount", "-t", "proc", "proc", "/proc")
        run("mount", "-t", "tmpfs", "none", "/run")  # `ip` keeps the names here.
        run("ip", "link", "set", "lo", "up")
        # Otherwise the bridge would change its hardware address as pods are added.
        run("ip", "link", "add", "bridge", "address", "02:00:00:00:00:01", "type", "bridge")
        run("ip", "addr", "add", f"{OWN_ADDRESS}/24", "dev", "bridge")
        run("ip", "link", "set", "bridge", "up")
        self._socket = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self._socket.bind((OWN_ADDRESS, 53))
        threading.Thread(target=self._serve_names, daemon=True).start()

    def add(self):
        """Returns the address of a new network namespace."""
        number = next(self._numbers)
        address, port = f"{PREFIX}.{number}", f"port{number}"
        run("ip", "-batch", "-", text=f"""netns add {address}
            link add {port} type veth peer name eth0 netns {address}
            link set {port} master bridge up\n""")
        run(*self.at(address), "ip", "-batch", "-", text=f"""link set lo up
            addr add {address}/24 dev eth0
            link set eth0 up\n""")
        return address

    @staticmethod
    def at(address):
        return ["nsenter", f"--net=/run/netns/{address}"]

    def drop(self, address, hook, match=""):
        """Drops the packets that match, without an error for their sender."""
        run(*self.at(address), "nft", f"add table inet pod; add chain inet pod {hook} "
            f"{{ type filter hook {hook} priority 0; }}; add rule inet pod {hook} {match} drop")

    def _serve_names(self):
        while True:
            question, client = self._socket.recvfrom(512)
            labels, end = [], HEADER_BYTES
            while size := question[end]:
                labels.append(question[end + 1:end + 1 + size].decode())
                end += 1 + size
            address = self.resolve(".".join(labels))
            has_answer = address is not None and question[end + 1:end + 3] == TYPE_A
            flags = 0x8583 if address is None else 0x8580  # The first means "no such name".
            reply = question[:2] + struct.pack("!5H", flags, 1, has_answer, 0, 0)
            reply += question[HEADER_BYTES:end + 5]
            if has_answer:
                reply += struct.pack("!3HIH", 0xC00C, 1, 1, 5, 4) + socket.inet_aton(address)
            self._socket.sendto(reply, client)
