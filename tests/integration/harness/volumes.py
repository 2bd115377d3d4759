"""Real file systems in files, on loop devices."""

import ctypes
import os
import shutil
import subprocess

CLONE_NEWNS = 0x20000


def mount_image(folder: str, kind: str, size_bytes: int) -> tuple[str | None, str | None]:
    """The path of a new volume in the file `folder`/image, or why there is none. Only this process and its
    children see the volume."""
    if os.geteuid() != 0:
        return None, "mounting needs root"
    if shutil.which(f"mkfs.{kind}") is None:
        return None, f"there is no mkfs.{kind}"
    if ctypes.CDLL(None).unshare(CLONE_NEWNS) != 0:
        return None, "there are no mount namespaces"
    image, volume = os.path.join(folder, "image"), os.path.join(folder, "volume")
    with open(image, "wb") as file:
        file.truncate(size_bytes)
    os.mkdir(volume)
    # Fails in a chroot, where / is no mount point. Others may then see the volume during the test.
    subprocess.run(["mount", "--make-rprivate", "/"], capture_output=True)
    for command in ([f"mkfs.{kind}", "-q", image], ["mount", "-o", "loop", image, volume]):
        result = subprocess.run(command, capture_output=True, text=True)
        if result.returncode != 0:
            return None, f"{command[0]}: {result.stderr.strip()}"
    return volume, None
