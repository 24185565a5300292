# Writes the source that puts the web page into the program: cmake -DFILES=a;b -DOUTPUT=source -P embed_page.cmake

set(rows)
string(REPEAT "." 96 line)
foreach(file ${FILES})
  get_filename_component(name ${file} NAME)
  file(SHA256 ${file} hash)
  string(SUBSTRING ${hash} 0 16 hash)
  file(SIZE ${file} size)
  file(READ ${file} bytes HEX)
  string(REGEX REPLACE "(..)" "\\\\x\\1" bytes "${bytes}")
  string(REGEX REPLACE "(${line})" "\\1\"\n\"" bytes "${bytes}")
  string(APPEND rows "{\"${name}\", \"${hash}\", {\n\"${bytes}\", ${size}}},\n")
endforeach()
file(WRITE ${OUTPUT} "#include \"modules/page/assets.hpp\"

std::span<const http::page::Asset> http::page::assets() {
static constexpr Asset all[] = {
${rows}};
return all;
}
")
