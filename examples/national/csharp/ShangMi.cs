// Provides SM2, SM3 and SM4 through the openssl command, because Debian has no BouncyCastle for C#. Keys appear on the
// command line, so use this class only with the testnet. Replace it with BouncyCastle or your cryptographic device.
using System;
using System.Collections.Generic;
using System.Diagnostics;
using System.IO;
using System.Linq;

sealed class ShangMi
{
    const string UserId = " -sigopt distid:1234567812345678";

    // The DER of an SM2 public key, up to the point 04, x and y.
    const string PublicKeyHeader = "3059301306072A8648CE3D020106082A811CCF5501822D034200";

    readonly string keyFile;
    readonly byte[] regionKey;

    public ShangMi(string keyFile, byte[] regionPoint)
    {
        this.keyFile = keyFile;
        regionKey = Envelope.FromHex(PublicKeyHeader).Concat(regionPoint).ToArray();
    }

    public byte[] Digest(byte[] data) => Run("dgst -sm3 -binary", data);

    public byte[] Encrypt(byte[] key, byte[] data) => Run("enc -sm4-ecb -K " + Envelope.Hex(key), data);

    public byte[] Decrypt(byte[] key, byte[] data) => Run("enc -d -sm4-ecb -K " + Envelope.Hex(key), data);

    // Returns R and S with 32 bytes each. OpenSSL writes them as a DER sequence of two integers.
    public byte[] Sign(byte[] message)
    {
        byte[] der = Run("dgst -sm3 -sign \"" + keyFile + "\"" + UserId, message);
        var raw = new byte[64];
        for (int at = 2, end = 32; end <= 64; end += 32)
        {
            int size = Math.Min((int)der[at + 1], 32);
            at += 2 + der[at + 1];
            Array.Copy(der, at - size, raw, end - size, size);
        }
        return raw;
    }

    public bool Verify(byte[] message, byte[] raw)
    {
        byte[] integers = DerInteger(raw.Take(32)).Concat(DerInteger(raw.Skip(32))).ToArray();
        string key = Path.GetTempFileName(), signature = Path.GetTempFileName();
        try
        {
            File.WriteAllBytes(key, regionKey);
            File.WriteAllBytes(signature, new byte[] { 0x30, (byte)integers.Length }.Concat(integers).ToArray());
            Run("dgst -sm3 -keyform DER -verify \"" + key + "\" -signature \"" + signature + "\"" + UserId, message);
            return true;
        }
        catch (InvalidOperationException)
        {
            return false;
        }
        finally
        {
            File.Delete(key);
            File.Delete(signature);
        }
    }

    static IEnumerable<byte> DerInteger(IEnumerable<byte> number)
    {
        var bytes = number.SkipWhile(b => b == 0).ToList();
        if (bytes.Count == 0 || bytes[0] >= 0x80)
            bytes.Insert(0, 0);
        return new byte[] { 0x02, (byte)bytes.Count }.Concat(bytes);
    }

    static byte[] Run(string arguments, byte[] input)
    {
        string file = Path.GetTempFileName();
        try
        {
            File.WriteAllBytes(file, input);
            string source = (arguments.StartsWith("enc", StringComparison.Ordinal) ? " -in \"" : " \"") + file + "\"";
            var start = new ProcessStartInfo("openssl", arguments + source) { UseShellExecute = false, RedirectStandardOutput = true };
            using (var process = Process.Start(start))
            using (var output = new MemoryStream())
            {
                process.StandardOutput.BaseStream.CopyTo(output);
                process.WaitForExit();
                if (process.ExitCode != 0)
                    throw new InvalidOperationException("The openssl command failed with status " + process.ExitCode + ".");
                return output.ToArray();
            }
        }
        finally
        {
            File.Delete(file);
        }
    }
}
