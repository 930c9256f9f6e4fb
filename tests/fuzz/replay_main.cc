// Runs a fuzzer's entry point over files and folders of inputs: what a build without libFuzzer does with a corpus.
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size);

namespace {

void run(const std::filesystem::path& file) {
  std::ifstream in(file, std::ios::binary);
  const std::string bytes(std::istreambuf_iterator<char>(in), {});
  LLVMFuzzerTestOneInput(reinterpret_cast<const std::uint8_t*>(bytes.data()), bytes.size());
}

}  // namespace

int main(int argc, char** argv) {
  std::size_t count = 0;
  LLVMFuzzerTestOneInput(nullptr, 0);
  for (int i = 1; i < argc; ++i) {
    const std::filesystem::path path = argv[i];
    if (std::filesystem::is_directory(path)) {
      for (const auto& entry : std::filesystem::recursive_directory_iterator(path))
        if (entry.is_regular_file()) ++count, run(entry.path());
    } else if (std::filesystem::exists(path)) {
      ++count, run(path);
    }
  }
  std::printf("%zu inputs\n", count);
  if (count == 0) std::fputs("the corpus is empty or missing; tests/fuzz/make_corpus.py makes seeds\n", stderr);
  return count == 0 ? 1 : 0;
}
